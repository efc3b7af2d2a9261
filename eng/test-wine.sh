#!/usr/bin/env bash
# Runs fast tests on the Windows .NET runtime under Debian's Wine. Wine sometimes hangs, so each class gets a process and a time limit.
# First run `dotnet build`, and `dotnet restore tests/Slow/Platform.Tests`, which downloads the Windows runtime.
#
#   eng/test-wine.sh                                   every class
#   eng/test-wine.sh Cli Client                        every class of these projects
#   eng/test-wine.sh Server.Tests.Hosting.StartTests   one class
#   eng/test-wine.sh 'Server.Tests.Storage.*'          the matching classes in one process, which is faster
#
# Results and logs go to artifacts/wine/results, and a later run continues from them. Delete that folder to start again.
# WINE_RETRY=1 repeats what did not pass. WINE_SECONDS sets the time limit (default 60). Exit code 0 only if everything chosen passed.
# Wine 8 cannot create or import private keys, so tests that need one fail with 0x80090029 or 0x80090027.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

work=$PWD/artifacts/wine
results=$work/results
wine=/usr/lib/wine/wine64
packages=${NUGET_PACKAGES:-$HOME/.nuget/packages}
version=$(dotnet msbuild tests/Slow/Platform.Tests -getProperty:BundledNETCoreAppPackageVersion)
# The prefix links to the root directory, so it stays outside the repository, which some tests search.
export WINEPREFIX=${XDG_CACHE_HOME:-$HOME/.cache}/coordination-wine
export WINESERVER=/usr/lib/wine/wineserver64 WINEDEBUG=-all WINEDLLOVERRIDES='mshtml,winemenubuilder.exe,winedbg.exe='
export DOTNET_EnableWriteXorExecute=0 DOTNET_CLI_TELEMETRY_OPTOUT=1 NO_COLOR=1
unset DISPLAY

windows_path() { echo "Z:${1//\//\\}"; }
pack() { echo "$packages/${1,,}.win-x64/$version/runtimes/win-x64"; }
output() { echo "$PWD/tests/$1.Tests/bin/Debug/net10.0/Coordination.$1.Tests"; }

install_runtime() {
  local framework target
  for framework in Microsoft.NETCore.App Microsoft.AspNetCore.App; do
    target=$work/dotnet/shared/$framework/$version
    mkdir -p "$target"
    find "$(pack "$framework.Runtime")" -type f -exec ln -sft "$target" {} +
  done
  mkdir -p "$work/dotnet/host/fxr/$version"
  ln -sft "$work/dotnet/host/fxr/$version" "$(pack Microsoft.NETCore.App.Runtime)/native/hostfxr.dll"
}

# Writes a Windows application host beside the test assembly. The SDK also replaces this placeholder with the assembly's name.
install_host() {
  NAME=Coordination.$1.Tests.dll perl -0777 -pe 's/c3ab8ff13720e8ad9047dd39466b3c8974e592c2fa383d4a3960714caef0c4f2/pack("a64", $ENV{NAME})/e' \
    <"$(pack Microsoft.NETCore.App.Host)/native/apphost.exe" >"$(output "$1").exe"
  # See tests/Testing/StartupHook.cs.
  echo '{"runtimeOptions":{"configProperties":{"STARTUP_HOOKS":"Coordination.Testing"}}}' >"$(output "$1").runtimeconfig.dev.json"
}

run() {
  local name=$1 project=${1%%.*} file=$results/${1//\*/_} code=0 result
  # These namespaces have no project of their own.
  case $project in
    Dashboard | ServiceDiscovery) project=Integrations ;;
    Analyzers) project=Architecture ;;
  esac
  if [[ ! -f $file.result ]] || [[ -n ${WINE_RETRY:-} && $(<"$file.result") != passed* ]]; then
    install_host "$project"
    DOTNET_ROOT_X64=$(windows_path "$work/dotnet") timeout --foreground --signal=KILL "${WINE_SECONDS:-60}" \
      "$wine" "$(windows_path "$(output "$project").exe")" --filter-class "Coordination.$name" --no-progress --no-ansi --output Detailed \
      </dev/null >"$file.log" 2>&1 || code=$?
    rm "$(output "$project")".{exe,runtimeconfig.dev.json}
    case $code in
      0) result=passed ;;
      2) if grep -aq '^Test run summary' "$file.log"; then result=failed; else result=crashed; fi ;;
      8) if grep -aq '^skipped ' "$file.log"; then result=skipped; else result=not-found; fi ;;
      137) result=timed-out ;;
      *) result=crashed ;;
    esac
    awk -v result="$result" -v name="$name" '/^(passed|failed|skipped) / { n[$1]++ }
      END { printf "%-9s %s (%d passed, %d failed, %d skipped)\n", result, name, n["passed"], n["failed"], n["skipped"] }' "$file.log" >"$file.result"
  fi
  cat "$file.result"
  grep -Eq '^(passed|skipped)' "$file.result" || status=1
}

mkdir -p "$results" "$WINEPREFIX"
install_runtime
"$WINESERVER" --persistent
# Kills only the processes of this prefix.
trap '"$WINESERVER" --kill' EXIT
# Disabling mscoree keeps Wine from offering to download Mono.
WINEDLLOVERRIDES=mscoree,$WINEDLLOVERRIDES "$wine" reg add 'HKCU\Software\Wine' /v Version /d win10 /f >"$work/setup.log" 2>&1

chosen=("$@")
(($#)) || mapfile -t chosen < <(basename -s .Tests tests/*.Tests)
status=0
for choice in "${chosen[@]}"; do
  if [[ $choice == *.* ]]; then
    run "$choice"
  else
    classes=$(dotnet "$(output "$choice").dll" -automated -list classes | grep -oP '"Coordination\.\K[^"]+' | sed 's/\\u002[bB]/+/g')
    for class in $classes; do run "$class"; done
  fi
done
exit $status
