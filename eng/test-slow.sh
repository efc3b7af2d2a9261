#!/usr/bin/env bash
# Runs the slow suite: the tests that need other programs, real processes or real time. It runs on Debian 12, as root or with sudo for
# the installation; the tests that cut networks need root. The exit code is 0 only if every test passed.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

export COORDINATION_PROOF=${COORDINATION_PROOF:-middle}

eng/install-peers.sh
eng/install-helm.sh
eng/build-release.sh
dotnet build tests/Slow/Slow.sln

# The tests start hundreds of servers. They use the Native AOT build, which is what operators install and starts much faster.
runtime=linux-$(uname -m | sed 's/x86_64/x64/; s/aarch64/arm64/')
Analyze=false dotnet publish src/Server --runtime "$runtime" --artifacts-path artifacts/publishing --output artifacts/server
export COORDINATION_SERVER_PROGRAM=$PWD/artifacts/server/Coordination.Server

status=0
run() {
    dotnet test --no-build "$@" || status=1
}

# Exit code 8 means that the filter left a project without tests.
run --solution tests/Slow/Slow.sln --filter-not-trait Category=Safety --ignore-exit-code 8 \
    --filter-not-namespace 'Coordination.Browser.Tests*' Coordination.Aspire.Tests
# The browser tests run alone. They keep Chromium and up to seven applications busy, whose sessions last 6 s, which takes two cores.
run --project tests/Slow/Browser
# So do the Aspire tests, which start an orchestrator and five services.
run --project tests/Slow/Aspire.Tests
# The same program must also work as "dotnet run" starts it.
COORDINATION_SERVER_PROGRAM='' run --project tests/Slow/Server.Slow.Tests --filter-class '*.ProgramTests'
# The safety checks compare instants in real time and forgive nothing, so they run alone.
run --solution tests/Slow/Slow.sln --filter-trait Category=Safety --max-parallel-test-modules 1 --ignore-exit-code 8
exit "$status"
