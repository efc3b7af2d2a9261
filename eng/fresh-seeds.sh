#!/usr/bin/env bash
# Runs the simulator and the SDK's seeded check with new seeds, and prints the first one. COORDINATION_SEED repeats a run.
#
#   eng/fresh-seeds.sh [MINUTES]     about that long for each of the two; the default is 20
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

minutes=${1:-20}
export COORDINATION_SEED=${COORDINATION_SEED:-$((RANDOM * 32768 + RANDOM))}
export COORDINATION_SDK_SEEDS=$((minutes * 10))
status=0

echo "=== simulator: $minutes minutes from COORDINATION_SEED=$COORDINATION_SEED"
dotnet run --project tests/Simulation -- --minutes "$minutes" --from "$COORDINATION_SEED" || status=1
echo "=== SDK: $COORDINATION_SDK_SEEDS seeds from COORDINATION_SEED=$COORDINATION_SEED"
dotnet test --project tests/Slow/Proof.Tests --filter-class '*.SdkSeedTests' || status=1
exit "$status"
