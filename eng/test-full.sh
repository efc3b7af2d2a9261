#!/usr/bin/env bash
# Runs every test, with higher counts than the gate and against the Native AOT server and tool. It needs Debian 12 and root.
#
#   eng/test-full.sh                              all parts
#   eng/test-full.sh Browser Kubernetes           some parts: a folder in tests/Slow, or one of the names in "parts" below
#   eng/test-full.sh --since COMMIT [PART...]     skips the parts that have passed on that commit or a later one
#   eng/test-full.sh --list                       prints the names of the parts
#   COORDINATION_PROOF=full eng/test-full.sh      the full counts with new seeds, which takes hours on an idle machine
#
# If tests ran, the last line is "tests: N passed, N failed". The exit code is 0 only if every step and test passed and none was skipped.
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

parts=(fast jitter dotnet10 dotnet11 site kazoo kazoo-ensemble)
mapfile -t -O ${#parts[@]} parts < <(printf '%s\n' tests/Slow/*/*.Tests.csproj | cut -d/ -f3)
parts+=(Kubernetes)

since=
chosen=()
while [ $# -gt 0 ]; do
    if [ "$1" = --list ]; then
        printf '%s\n' "${parts[@]}"
        exit
    elif [ "$1" = --since ]; then
        since=$(git rev-parse --quiet --verify --end-of-options "${2:-}^{commit}") ||
            { echo "--since needs a commit, but '${2:-}' is not one." >&2; exit 2; }
        shift
    elif printf '%s\n' "${parts[@]}" | grep --fixed-strings --line-regexp -- "$1" >/dev/null; then
        chosen+=("$1")
    else
        echo "There is no part named '$1'. The parts are: ${parts[*]}" >&2
        exit 2
    fi
    shift
done
[ ${#chosen[@]} -gt 0 ] || chosen=("${parts[@]}")

export COORDINATION_PROOF=${COORDINATION_PROOF:-middle}
[[ $COORDINATION_PROOF =~ ^(quick|middle|full)$ ]] || { echo "COORDINATION_PROOF must be quick, middle or full." >&2; exit 2; }
source eng/test-steps.sh
[ "$COORDINATION_PROOF" != full ] || time_limit=0

# Every run deletes the results, so the record of passed parts has its own folder. A pass counts only for the same COORDINATION_PROOF.
passed=$PWD/artifacts/passed-parts
declare -A prepared=()

# needs_of PART: prints what the part needs, as the names of prepare_ functions. Except for idle ones, parts build their own tests.
needs_of() {
    case $1 in
        fast | jitter | site | Aspire.Tests | Extensions.Tests | Planted.Tests) ;;
        dotnet10 | dotnet11) echo peers ;;
        kazoo | kazoo-ensemble) echo peers managed_server ;;
        Architecture.Slow.Tests) echo solution released_source ;;
        Browser | Compatibility.Tests | Frameworks.Tests | Fuzz.Tests | Proof.Tests) echo peers server ;;
        Integrations.Slow.Tests) echo peers release ;;
        Platform.Tests) echo peers server platforms ;;
        Cli.Slow.Tests) echo peers server release helm tool ready_to_run_tool ;;
        Kubernetes) echo peers server release helm kubernetes tool tool_tests ;;
        *) echo peers server release ;;
    esac
}

# kind_of PART: an idle part mostly sleeps and builds nothing, and a patient one has no tight deadline, so the two kinds can run side by side.
# Any other part needs the CPU to itself, because it measures time, counts retries on a real clock or starts servers with short timeouts.
kind_of() {
    case $1 in
        Kubernetes | kazoo | kazoo-ensemble) echo idle ;;
        site | Architecture.Slow.Tests | Extensions.Tests | Frameworks.Tests | Planted.Tests) echo patient ;;
        *) echo exclusive ;;
    esac
}

prepare_peers() { eng/install-peers.sh; }
prepare_helm() { eng/install-helm.sh; }
prepare_kubernetes() { eng/install-kubernetes.sh; }
prepare_platforms() { eng/build-platforms.sh; }
prepare_release() { eng/build-release.sh Cli Caching ProductionApp; }
prepare_released_source() { eng/build-release.sh; }
prepare_solution() { dotnet build tests/Slow/Slow.sln; }
prepare_tool_tests() { dotnet build tests/Slow/Cli.Slow.Tests; }
prepare_managed_server() { dotnet build src/Server --configuration Release; }
prepare_tool() { install_tool Native; }
prepare_ready_to_run_tool() { install_tool ReadyToRun; }

prepare_server() {
    local runtime
    runtime=linux-$(uname -m | sed 's/x86_64/x64/; s/aarch64/arm64/')
    Analyze=false dotnet publish src/Server --runtime "$runtime" --artifacts-path artifacts/publishing --output artifacts/server
}

# install_tool CODE: packs and installs one build of the tool. A separate NuGet cache avoids a stale package of the same version.
install_tool() {
    local folder=$PWD/artifacts/tool/$1
    rm -rf "$folder"
    Analyze=false dotnet pack src/Cli "-p:ToolCode=$1" --artifacts-path artifacts/packing --output "$folder/feed" &&
        NUGET_PACKAGES=$folder/cache dotnet tool install Coordination.Cli --tool-path "$folder" --source "$folder/feed" &&
        "$folder/coordination" --version
}

# Runs the fast suite with random pauses, in Swedish and as the user nobody, who must be able to read the checkout. Swedish has its own
# minus sign, decimal comma and sort order. A paused test mostly sleeps, so more of them can run at once.
run_with_jitter() {
    local home project status=0
    dotnet build || return
    home=$(mktemp -d)
    chown nobody "$home"
    for project in tests/*.Tests; do
        setpriv --reuid=nobody --regid=nogroup --clear-groups \
            env -u LC_ALL -u LC_MESSAGES -u COORDINATION_PROOF_REPORT HOME="$home" TMPDIR="$home" LANG=sv_SE.UTF-8 \
            DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=false COORDINATION_JITTER=1 \
            timeout --kill-after=30 "$time_limit" dotnet "$project/bin/Debug/net10.0/Coordination.${project#tests/}.dll" --culture sv-SE \
            --max-threads 8 --no-progress --report-xunit-trx --report-xunit-trx-filename "jitter-${project#tests/}.trx" \
            --results-directory "$home" || status=1
    done
    cp "$home"/*.trx "$results" || status=1
    rm -rf "$home"
    return "$status"
}

# run_on_runtime VERSION: runs the tests of the SDK's libraries on that version of .NET and of Microsoft.Extensions.
run_on_runtime() {
    local project status=0
    for project in tests/{Client,Recipes,Integrations,Slow/Frameworks}.Tests; do
        dotnet build "$project" && run_built_on_runtime "$1" "$project" || status=1
    done
    return "$status"
}

run_kazoo() {
    CONFORMANCE_DLL=$PWD/src/Server/bin/Release/net10.0/Coordination.Server.dll CONFORMANCE_RESULTS=$results \
        timeout --kill-after=30 "$time_limit" eng/conformance/kazoo.sh "$@"
}

run_tool_tests() {
    local status=0
    run_tests --project tests/Slow/Cli.Slow.Tests --filter-not-namespace '*.Kubernetes' || status=1
    run_tests --project tests/Cli.Tests || status=1
    return "$status"
}

run_part() {
    case $1 in
        fast) run_tests ;;
        jitter) run_with_jitter ;;
        dotnet10 | dotnet11) run_on_runtime "${1#dotnet}.0.0" ;;
        site) eng/build-site.sh ;;
        kazoo) run_kazoo ;;
        kazoo-ensemble) run_kazoo --ensemble ;;
        Cli.Slow.Tests) run_tool_tests ;;
        Kubernetes) run_tests --project tests/Slow/Cli.Slow.Tests --no-build --filter-namespace '*.Kubernetes' ;;
        *) run_tests --project "tests/Slow/$1" ;;
    esac
}

has_test_results() { [ -n "$(find "$results" -name '*.trx' -print -quit)" ]; }

# Prints the commit, or nothing if the working tree differs from it.
clean_commit() { [ -n "$(git status --porcelain)" ] || git rev-parse HEAD; }

# prepare NEED: remembers a success, so that each need is prepared once in a run.
prepare() { "prepare_$1" && prepared[$1]=yes; }

# check_part PART: runs a part with its own folder of results, and records whether it passed.
check_part() {
    local part=$1 results=$results/$1 started=$SECONDS need
    local -x COORDINATION_PROOF_REPORT=$results/measurements.txt
    mkdir -p "$results"
    for need in $(needs_of "$part"); do
        [ "${prepared[$need]}" = yes ] || { echo "$part cannot run, because the step 'prepare $need' failed." >&2; return 1; }
        [ "$need" != server ] || local -x COORDINATION_SERVER_PROGRAM=$PWD/artifacts/server/Coordination.Server
        [ "$need" != tool ] || local -x COORDINATION_TOOL_PROGRAM=$PWD/artifacts/tool/Native/coordination
    done

    # A skipped test does not fail "dotnet test", but it fails the report.
    if ! run_part "$part" || { has_test_results && ! /usr/bin/python3 eng/test-report.py "$results" >/dev/null; }; then
        rm -f "$passed"/*/"$part"
        return 1
    fi

    if [ -n "$commit" ] && [ "$(clean_commit)" = "$commit" ]; then
        mkdir -p "$passed/$COORDINATION_PROOF"
        echo "$commit $((SECONDS - started))" >"$passed/$COORDINATION_PROOF/$part"
    fi
}

# skip_if_passed PART: succeeds if the part has passed on the commit of --since, or on a later one in the history of HEAD.
skip_if_passed() {
    local record=$passed/$COORDINATION_PROOF/$1 passed_on seconds
    [ -n "$since" ] && [ -f "$record" ] && read -r passed_on seconds <"$record" || return
    git merge-base --is-ancestor "$since" "$passed_on" && git merge-base --is-ancestor "$passed_on" HEAD || return
    outcomes+=("$1: skipped, because it passed on ${passed_on:0:8} in $seconds s")
    echo "=== ${outcomes[-1]}"
}

# prepare_needs PART: stops at the first need that cannot be prepared.
prepare_needs() {
    local need
    for need in $(needs_of "$1"); do
        if [ -z "${prepared[$need]:-}" ]; then
            prepared[$need]=no
            step "prepare $need" prepare "$need"
        fi
        [ "${prepared[$need]}" = yes ] || break
    done
}

run_in_turn() {
    local part
    for part in "$@"; do
        prepare_needs "$part"
        step "$part" check_part "$part"
    done
}

# Gives the patient parts the CPU time that the idle ones leave. Their output follows that of the idle parts.
run_side_by_side() {
    local part patient_run log=$results/patient-parts.log ended=$results/patient-outcomes.txt
    for part in "${idle[@]}" "${patient[@]}"; do
        prepare_needs "$part"
    done

    echo "=== These parts run in the background, and write to $log: ${patient[*]}"
    echo "the patient parts: FAILED, because their shell ended early" >"$ended"
    (
        renice -n 10 -p "$BASHPID" >/dev/null
        outcomes=()
        run_in_turn "${patient[@]}"
        printf '%s\n' "${outcomes[@]}" >"$ended"
        exit "$broken"
    ) >"$log" 2>&1 &
    patient_run=$!
    trap "kill $patient_run" EXIT
    run_in_turn "${idle[@]}"
    wait "$patient_run" || broken=1
    trap - EXIT
    cat "$log"
    mapfile -t -O ${#outcomes[@]} outcomes <"$ended"
}

commit=$(clean_commit)
[ -n "$commit" ] || echo "The working tree has changes, so this run records no part as passed."

idle=() patient=() exclusive=()
for part in "${chosen[@]}"; do
    skip_if_passed "$part" && continue
    case $(kind_of "$part") in
        idle) idle+=("$part") ;;
        patient) patient+=("$part") ;;
        exclusive) exclusive+=("$part") ;;
    esac
done

if [ ${#idle[@]} -gt 0 ] && [ ${#patient[@]} -gt 0 ]; then
    run_side_by_side
else
    run_in_turn "${patient[@]}" "${idle[@]}"
fi
run_in_turn "${exclusive[@]}"

# Some parts have no tests, and the report fails a run without any.
has_test_results && finish
printf '=== %s\n' "${outcomes[@]}" "finished after $SECONDS s"
exit "$broken"
