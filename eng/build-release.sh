#!/usr/bin/env bash
# Builds the server and the SDK of a release (the latest, or the version in the first argument) from the git history into
# artifacts/release/VERSION. The slow suite runs them beside the current code. The script does nothing if they are already there.
# Further arguments name more projects to build, such as Cli. ProductionApp is the current test application on the released SDK.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

version=${1:-0.10.0}
case $version in
    0.1.0) release=66be34c127882e9ec20668b28ff4a53089ba9995 ;;
    0.1.1) release=77881be7b56441246fa3d1a08cb6593ff9a5107e ;;
    0.2.0) release=08bcbf52a5c3fca4cb1d935a2db7d56055e03061 ;;
    0.3.0) release=b21ca9fa528520a3661f695a8307ea015df93cbd ;;
    0.4.0) release=c78380ce8028e1c1bf82a290dd3e3ab5a075191e ;;
    0.5.0) release=bfd91203d5d83fb5154b36b4946cb06c81f33531 ;;
    0.6.0) release=e128781b3e660e5df797b729397642be8aa64208 ;;
    0.7.0) release=c2e156d09baf7ee02aa08a2c9246693dfa18048b ;;
    0.8.0) release=a3d28d94487eddb13efb4c9429275d36d350111e ;;
    0.10.0) release=2e45191c51b42be5bbe0bdf3b7d35059f8e5db4d ;;
    *) echo "There is no release $version." >&2; exit 2 ;;
esac
output=$PWD/artifacts/release/$version
missing=()
for project in Server Recipes "${@:2}"; do
    [ -e "$output/$project/$release" ] || missing+=("$project")
done
[ ${#missing[@]} -gt 0 ] || exit 0

git cat-file -e "$release" 2>/dev/null || git fetch --quiet origin "$release"
source=$(mktemp -d)
trap 'rm -rf "$source"' EXIT
git archive "$release" | tar -x -C "$source"

for project in "${missing[@]}"; do
    folder=src/$project
    if [ "$project" = ProductionApp ]; then
        folder=tests/Slow/$project
        mkdir -p "$source/$folder"
        cp "$folder"/*.cs "$folder"/*.csproj "$source/$folder"
    fi
    dotnet build "$source/$folder" --output "$output/$project" -p:RunAnalyzers=false -p:CopyLocalLockFileAssemblies=true \
        -p:EnableSourceLink=false
    touch "$output/$project/$release"
done
