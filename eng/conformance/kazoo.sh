#!/usr/bin/env bash
# Runs kazoo's test suite against Apache ZooKeeper and Coordination, and prints both results and their differences.
# The exit code is 0 only if no test has a worse result on Coordination. The suite comes from Debian's python3-kazoo.
#
#   eng/conformance/kazoo.sh                 a standalone server, all tests
#   eng/conformance/kazoo.sh --ensemble      three servers (kazoo's default), including read-only mode and reconfiguration
#   eng/conformance/kazoo.sh test_client     only tests whose name matches
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

here=$PWD/eng/conformance
results=${CONFORMANCE_RESULTS:-$(mktemp -d)}
jars=/usr/share/java
python=/usr/bin/python3
export PYTHONPATH=$here PYTHONDONTWRITEBYTECODE=1 ZOOKEEPER_VERSION=3.8.0 CONFORMANCE_SIZE=1
demanded=()
if [ "${1:-}" = --ensemble ]; then
    export CONFORMANCE_SIZE=3
    shift
    [ $# -gt 0 ] || demanded=(test_read_only test_add_remove_observer)
fi
mkdir -p "$results"
rm -f "$results"/apache*.xml "$results"/own*.xml

if [ -z "${CONFORMANCE_DLL:-}" ]; then
    dotnet build src/Server --configuration Release --verbosity quiet
    CONFORMANCE_DLL=$PWD/src/Server/bin/Release/net10.0/Coordination.Server.dll
fi

# Runs all tests, and reruns the failed ones once, because many depend on timing.
run() {
    local name=$1
    shift
    local selection=()
    [ $# -eq 0 ] || selection=(-k "$*")
    (
        cd "$results"
        local cache=(-o "cache_dir=$results/cache-$name")
        "$python" -m pytest --pyargs kazoo.tests -p kazoo_server -q "${cache[@]}" --junitxml="$results/$name-1.xml" "${selection[@]}" \
            >"$results/$name-1.log" 2>&1 ||
            "$python" -m pytest --pyargs kazoo.tests -p kazoo_server -q "${cache[@]}" --last-failed --last-failed-no-failures none \
                --junitxml="$results/$name-2.xml" >"$results/$name-2.log" 2>&1 || true

        # Read-only mode needs local sessions, but the other tests need global ones, so its test gets a separate run.
        [ "$CONFORMANCE_SIZE" = 1 ] || CONFORMANCE_LOCAL_SESSIONS=1 "$python" -m pytest --pyargs kazoo.tests -p kazoo_server -q "${cache[@]}" \
            --junitxml="$results/$name-3.xml" -k test_read_only >"$results/$name-3.log" 2>&1 || true
    )
}

echo "kazoo $("$python" -c 'import kazoo.version; print(kazoo.version.__version__)'), servers: $CONFORMANCE_SIZE, logs in $results"
CONFORMANCE_COMMAND="/usr/bin/java -Xmx256m -XX:+UseSerialGC -cp $jars/zookeeper.jar:$jars/slf4j-simple.jar" \
    CONFORMANCE_MAIN=org.apache.zookeeper.server.quorum.QuorumPeerMain run apache "$@"
CONFORMANCE_COMMAND="dotnet $CONFORMANCE_DLL" run own "$@"
"$python" "$here/compare.py" "$results/apache" "$results/own" "${demanded[@]}"
