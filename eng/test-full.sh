#!/usr/bin/env bash
# Runs every test, with higher counts than the gate and against the Native AOT server and tool. It needs Debian 12 and root.
#
#   eng/test-full.sh                              all parts
#   eng/test-full.sh Browser Platform.Tests       some parts: "fast", "swedish", "dotnet10", "dotnet11", "site", or a folder in tests/Slow
#
# If tests ran, the last line is "tests: N passed, N failed". The exit code is 0 only if every step and test passed and none was skipped.
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

mapfile -t parts < <(printf '%s\n' fast swedish dotnet10 dotnet11 site; printf '%s\n' tests/Slow/*/*.Tests.csproj | cut -d/ -f3)
[ $# -gt 0 ] || set -- "${parts[@]}"
for part in "$@"; do
    if ! printf '%s\n' "${parts[@]}" | grep --quiet --fixed-strings --line-regexp -- "$part"; then
        echo "There is no part named '$part'. The parts are: ${parts[*]}" >&2
        exit 2
    fi
done

source eng/test-steps.sh
export COORDINATION_PROOF=${COORDINATION_PROOF:-middle}

# install_tool CODE: packs and installs one build of the tool. A separate NuGet cache avoids a stale package of the same version.
install_tool() {
    local folder=$PWD/artifacts/tool/$1
    rm -rf "$folder"
    Analyze=false dotnet pack src/Cli "-p:ToolCode=$1" --artifacts-path artifacts/packing --output "$folder/feed" &&
        NUGET_PACKAGES=$folder/cache dotnet tool install Coordination.Cli --tool-path "$folder" --source "$folder/feed" &&
        "$folder/coordination" --version
}

prepare_slow_suite() {
    local runtime
    runtime=linux-$(uname -m | sed 's/x86_64/x64/; s/aarch64/arm64/')
    eng/install-peers.sh && eng/install-helm.sh && eng/install-kubernetes.sh &&
        eng/build-release.sh 0.1.0 && eng/build-release.sh 0.1.1 && eng/build-release.sh 0.2.0 Cli Caching ProductionApp &&
        eng/build-release.sh 0.3.0 Cli Caching ProductionApp && eng/build-release.sh 0.4.0 Caching ProductionApp &&
        eng/build-release.sh 0.5.0 Caching ProductionApp &&
        dotnet build tests/Slow/Slow.sln &&
        Analyze=false dotnet publish src/Server --runtime "$runtime" --artifacts-path artifacts/publishing --output artifacts/server
}

# Runs the fast suite as the user nobody, who must be able to read the checkout. Swedish has its own minus sign, decimal comma and sort order.
run_in_swedish() {
    local home project status=0
    dotnet build || return
    home=$(mktemp -d)
    chown nobody "$home"
    for project in tests/*.Tests; do
        setpriv --reuid=nobody --regid=nogroup --clear-groups \
            env -u LC_ALL -u LC_MESSAGES HOME="$home" TMPDIR="$home" LANG=sv_SE.UTF-8 DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=false \
            timeout --kill-after=30 40m dotnet "$project/bin/Debug/net10.0/Coordination.${project#tests/}.dll" --culture sv-SE --no-progress \
            --report-xunit-trx --report-xunit-trx-filename "swedish-${project#tests/}.trx" --results-directory "$home" || status=1
    done
    cp "$home"/*.trx "$results" || status=1
    rm -rf "$home"
    return "$status"
}

# run_on_runtime VERSION: runs the tests of the SDK's libraries on that version of .NET and of Microsoft.Extensions.
run_on_runtime() {
    local project status=0
    for project in tests/{Client,Recipes,Integrations,Slow/Frameworks}.Tests; do
        dotnet build "$project" &&
            timeout --kill-after=30 40m eng/run-on-runtime.sh "$1" "$project/bin/Debug/net10.0/Coordination.${project##*/}.dll" --no-progress \
                --report-xunit-trx --report-xunit-trx-filename "$1-${project##*/}.trx" --results-directory "$results" || status=1
    done
    return "$status"
}

if printf '%s\n' "$@" | grep --invert-match --line-regexp -e fast -e swedish -e dotnet10 -e dotnet11 -e site >/dev/null; then
    step "prepare the slow suite" prepare_slow_suite
    [ "$broken" -eq 0 ] || finish
    export COORDINATION_SERVER_PROGRAM=$PWD/artifacts/server/Coordination.Server
fi

# One project runs at a time, because most of them start several servers whose timeouts are real.
for part in "$@"; do
    if [ "$part" = fast ]; then
        step fast run_tests
    elif [ "$part" = swedish ]; then
        step swedish run_in_swedish
    elif [ "$part" = dotnet10 ] || [ "$part" = dotnet11 ]; then
        step "$part" run_on_runtime "${part#dotnet}.0.0"
    elif [ "$part" = site ]; then
        step site eng/build-site.sh
    elif [ "$part" = Platform.Tests ]; then
        step "build the arm64 and Windows servers" eng/build-platforms.sh
        step "$part" run_tests --no-build --project "tests/Slow/$part"
    elif [ "$part" = Planted.Tests ]; then
        step "$part" run_tests --project "tests/Slow/$part"
    elif [ "$part" = Cli.Slow.Tests ]; then
        step "install the ReadyToRun tool" install_tool ReadyToRun
        step "install the native tool" install_tool Native
        native=$PWD/artifacts/tool/Native/coordination
        COORDINATION_TOOL_PROGRAM=$native step "$part" run_tests --no-build --project "tests/Slow/$part"
        COORDINATION_TOOL_PROGRAM=$native step "Cli.Tests, native" run_tests --no-build --project tests/Cli.Tests
    else
        step "$part" run_tests --no-build --project "tests/Slow/$part"
    fi
done

# The site has no tests, and the report fails a run without any.
[ "$*" != site ] || exit "$broken"
finish
