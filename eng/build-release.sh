#!/usr/bin/env bash
# Builds the server and the SDK of the latest release from the git history into artifacts/release/VERSION, and copies its docs and
# sources into the folder Source there. The slow suite uses them beside the current code. The script skips what is already there.
# Arguments name more projects to build, such as Cli. ProductionApp is the current test application on the released SDK.
# Packages is the output of "dotnet pack", with the tool installed in its folder Portable.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

version=0.11.0
release=b9dfb9d2289ad39decd1d78999d80f986c2fb04c
output=$PWD/artifacts/release/$version
missing=()
for project in Server Recipes "$@"; do
    if [ ! -d "src/$project" ] && [[ ! $project =~ ^(ProductionApp|Packages)$ ]]; then
        echo "There is no project '$project'. Name folders of src, ProductionApp or Packages. This script builds only release $version." >&2
        exit 2
    fi
    [ -e "$output/$project/$release" ] || missing+=("$project")
done
[ ${#missing[@]} -gt 0 ] || [ ! -e "$output/Source/$release" ] || exit 0

git cat-file -e "$release" 2>/dev/null || git fetch --quiet origin "$release"
if [ ! -e "$output/Source/$release" ]; then
    mkdir -p "$output/Source"
    git archive "$release" README.md conf deploy docs src tests/Architecture.Tests/PublicApi tests/Slow/Architecture.Slow.Tests/ExampleContexts |
        tar -x -C "$output/Source"
    touch "$output/Source/$release"
fi
[ ${#missing[@]} -gt 0 ] || exit 0

# The build runs outside this checkout, whose settings and commit must not apply to it.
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
    if [ "$project" = Packages ]; then
        dotnet pack "$source" --output "$output/$project" -p:RunAnalyzers=false -p:EnableSourceLink=false
        NUGET_PACKAGES=$source/cache dotnet tool install Coordination.Cli --tool-path "$output/$project/Portable" --source "$output/$project"
    else
        dotnet build "$source/$folder" --output "$output/$project" -p:RunAnalyzers=false -p:CopyLocalLockFileAssemblies=true \
            -p:EnableSourceLink=false
    fi
    touch "$output/$project/$release"
done
