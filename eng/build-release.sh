#!/usr/bin/env bash
# Builds the server and the SDK of a release (0.1.0, or the version in the first argument) from the git history into
# artifacts/release/VERSION. The slow suite runs them beside the current code. The script does nothing if they are already there.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

version=${1:-0.1.0}
case $version in
    0.1.0) release=66be34c127882e9ec20668b28ff4a53089ba9995 ;;
    0.1.1) release=77881be7b56441246fa3d1a08cb6593ff9a5107e ;;
    *) echo "There is no release $version." >&2; exit 2 ;;
esac
output=$PWD/artifacts/release/$version
[ ! -e "$output/$release" ] || exit 0

git cat-file -e "$release" 2>/dev/null || git fetch --quiet origin "$release"
source=$(mktemp -d)
trap 'rm -rf "$source"' EXIT
git archive "$release" | tar -x -C "$source"

for project in Server Recipes; do
    dotnet build "$source/src/$project" --output "$output/$project" -p:RunAnalyzers=false -p:CopyLocalLockFileAssemblies=true \
        -p:EnableSourceLink=false
done
touch "$output/$release"
