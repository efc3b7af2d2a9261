#!/usr/bin/env bash
# Runs the randomized tests at their full counts (500 kill rounds and so on) and the benchmarks of the server and the SDK, and
# rewrites their tables in the manual. It takes hours and needs an otherwise idle machine.
#
#   eng/prove.sh standalone      one server: behavior, storage, load, hostile clients, speed
#   eng/prove.sh ensemble        several servers: consensus, simulator, kills, mixed ensembles with Apache
#   eng/prove.sh clients         client and recipes, together with Java and Python clients
#   eng/prove.sh                 all three
#
# Exit code 0 only if every test passed, none was skipped, and these benchmarks met their targets. COORDINATION_PROOF=quick is a short trial.
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

export CI=true DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1 DOTNET_CLI_UI_LANGUAGE=en NO_COLOR=1 TERM=dumb
export COORDINATION_REQUIRE_PEERS=1
export COORDINATION_PROOF=${COORDINATION_PROOF:-full}

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
# The tests append their measurements here, one per line.
export COORDINATION_PROOF_REPORT=$work/figures
: >"$COORDINATION_PROOF_REPORT"
: >"$work/outcomes"

outcome() {
    printf '%s\n' "$1" | tee -a "$work/outcomes"
}

# step NAME COMMAND...
step() {
    local name=$1 started=$SECONDS code=0
    shift
    echo "=== $name: $*"
    "$@" || code=$?
    outcome "$([ "$code" -eq 0 ] && echo ok || echo "NOT MET ($code)"): $name, $((SECONDS - started)) s"
}

# tests NAME PROJECT FILTER...: runs the test executable directly, so that parts of a project can run in parallel.
tests() {
    local name=$1 project=$2 started=$SECONDS code=0
    shift 2
    local log=$work/${name//[^a-z0-9]/-}
    local folder=tests/$project.Tests
    [ -f "$folder/$project.Tests.csproj" ] || folder=tests/Slow/$project.Tests
    dotnet "$folder/bin/Release/net10.0/Coordination.$project.Tests.dll" --no-progress "$@" >"$log" 2>&1 || code=$?
    local numbers
    numbers=$(awk '/^ *(total|failed|succeeded|skipped):/ { printf "%s %s ", $1, $2 }' "$log")
    if [ "$code" -ne 0 ] || [[ $numbers != *"skipped: 0 "* ]]; then
        [ "$code" -ne 0 ] || code=skipped
        cat "$log"
        outcome "FAILED ($code): $name, $((SECONDS - started)) s, $numbers"
    else
        outcome "ok: $name, $((SECONDS - started)) s, $numbers"
    fi
}

bench() {
    COORDINATION_SERVER_PROGRAM=$server step "bench $*" dotnet run --configuration Release --no-build --project bench -- "$@"
}

# The classes that need both a server and the recipes.
beside=()
for class in MixedClientTests SharedRecipeTests IncompatiblePairsTests DoubleBarrierKillTests ServerRestartTests CuratorTests+{Embedded,Apache,Secured} KazooLockTests; do
    beside+=(--filter-not-class "*.$class")
done

standalone() {
    # The kill rounds mostly wait, so other tests run in parallel.
    COORDINATION_SERVER_PROGRAM=$server tests "kills" Compatibility --filter-class '*.KillTests' &
    local kills=$!
    tests "protocol" Protocol
    tests "fuzzing" Fuzz --filter-not-namespace '*.Sockets'
    tests "server" Server --filter-not-namespace '*.Consensus*' --filter-not-namespace '*.Ensemble' --filter-not-namespace '*.Simulation.Tests'
    wait "$kills"
    tests "server processes and load" Server.Slow --filter-not-namespace '*.Histories' --filter-not-namespace '*.Ensemble' \
        --filter-not-namespace '*.Simulator' --filter-not-namespace '*.Consensus*'
    tests "platforms" Platform
    tests "stock clients, transcripts, files, commands, differential tests" Compatibility --filter-not-namespace '*.Ensembles' \
        --filter-not-class '*.KillTests' "${beside[@]}"
    tests "fuzzing over sockets" Fuzz --filter-namespace '*.Sockets'
    tests "storms and garbage" Proof --filter-class '*.GarbageTests' --filter-class '*.StormTests' --filter-class '*.DescriptorTests'
    step "kazoo's own tests" eng/conformance/kazoo.sh
    bench bars --runs 5 --seconds 0.5 --markdown
    bench bars --client-tls --markdown
}

ensemble() {
    tests "consensus" Server --filter-namespace '*.Consensus*' --filter-namespace '*.Ensemble'
    tests "state exploration" Server.Slow --filter-namespace '*.Consensus*'
    tests "linearizability, elections with Apache" Server.Slow --filter-namespace '*.Histories' --filter-namespace '*.Ensemble'
    tests "simulator regressions" Server --filter-namespace '*.Simulation.Tests'
    tests "simulator seeds and scenarios" Server.Slow --filter-namespace '*.Simulator'
    tests "planted defects" Planted
    tests "what applications notice" Recipes --filter-class '*.FailoverTests'
    COORDINATION_SERVER_PROGRAM=$server tests "kills, restarts, migration, servers beside Apache's" Compatibility --filter-namespace '*.Ensembles'
    # The tests always use the same seeds. This run draws new ones.
    step "simulator, fresh seeds" dotnet run --configuration Release --no-build --project tests/Simulation -- \
        --minutes 5 --demand hours=60,commits=3000000,leaders=8000,marks=5
    step "kazoo's own tests, three servers" eng/conformance/kazoo.sh --ensemble
    bench ensemble --runs 5 --stops 30 --markdown
    bench tls --markdown
    bench catchup --markdown
    bench etcd --markdown
    bench capacity --markdown
    bench fleet --sessions 3000 9000 --markdown
}

clients() {
    tests "client" Client
    tests "recipes" Recipes --filter-not-class '*.FailoverTests'
    tests "client and recipes on Apache, samples" Sdk.Slow
    tests "beside Java and Python" Compatibility "${beside[@]/--filter-not-class/--filter-class}"
    tests "exclusion, pauses, deadlines" Proof --filter-not-class '*.GarbageTests' --filter-not-class '*.StormTests' --filter-not-class '*.DescriptorTests'
    bench client --runs 5 --markdown
    bench changes --runs 5
    bench locks --runs 5 --markdown
    bench locks costs --rows 1 3
    bench arrivals --runs 3 --seconds 3 --markdown
    bench arrivals --systems coordination --delays 5 --rates 1000 \
        --calls read write linearizable sync-write counter queue cache confirm read-lock composite semaphore
    bench arrivals --systems coordination --delays 5 --rates 1000 --hold 300 --timeout 5000 --calls lock read-lock one-semaphore
    bench arrivals --systems coordination --timeout 1000 --calls one-semaphore
    bench rush --markdown
    bench backup
    bench failures --markdown
}

[ $# -gt 0 ] || set -- standalone ensemble clients
for part in "$@"; do
    case $part in
        standalone | ensemble | clients) ;;
        *)
            echo "$0: unknown part '$part'. Use standalone, ensemble or clients." >&2
            exit 2
            ;;
    esac
done

git log -1 --format='commit %H%n%s'
git status --short
dotnet --info | sed -n '/^Host:/,/^$/p'
nproc

eng/install-peers.sh
dotnet build Recipes.sln --configuration Release || exit 1
dotnet build tests/Slow/Slow.sln --configuration Release || exit 1
# The Native AOT build, as operators install it.
server=$PWD/artifacts/server/Coordination.Server
dotnet publish src/Server --configuration Release --runtime "linux-$(uname -m | sed 's/x86_64/x64/; s/aarch64/arm64/')" \
    --artifacts-path artifacts/publishing --output "${server%/*}" || exit 1

for part in "$@"; do
    "$part"
done

echo "=== measurements"
cat "$COORDINATION_PROOF_REPORT"
echo "=== outcome of $*, $COORDINATION_PROOF, $(date -u +%F)"
cat "$work/outcomes"
! grep -qv '^ok' "$work/outcomes"
