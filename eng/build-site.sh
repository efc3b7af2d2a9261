#!/usr/bin/env bash
# Builds the manual and the API reference into artifacts/site, and fails on a broken link. Pass --serve to browse the result.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

# This project references every package, so its output folder has all assemblies with their dependencies and XML comments.
dotnet build tests/Architecture.Tests --verbosity quiet
dotnet tool restore
rm -rf artifacts/site artifacts/site-metadata
dotnet docfx docfx.json --warningsAsErrors "$@"
