#!/usr/bin/env bash
# Runs the simulator and the SDK's seeded check with new seeds, and prints the first one. COORDINATION_SEED repeats a run.
#
#   eng/fresh-seeds.sh [MINUTES]     about that long for each of the two; the default is 20
#
# It then runs further seeds of the simulator until they reach the required coverage, which takes at most 50 minutes.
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

# The Release build lacks the assertions of the first run, but is faster. If the time runs out, it names the coverage that is missing.
first=$((COORDINATION_SEED + (1 << 32)))
echo "=== simulator: until the required coverage, from seed $first"
timeout --kill-after=30 60m dotnet run --configuration Release --project tests/Simulation -- \
    --minutes 50 --from "$first" --demand hours=60,commits=3000000,leaders=8000,marks=5 --until-covered || status=1
exit "$status"
