#!/usr/bin/env bash
# Publishes Server or Cli with Native AOT into artifacts/native/RUNTIME/PROJECT. It runs on the runtime's operating system.
#
#   eng/publish-native.sh Server linux-arm64
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

project=${1:?Name the project: Server or Cli} runtime=${2:?Name the runtime, such as linux-x64}
options=(--runtime "$runtime" --artifacts-path artifacts/publishing --output "artifacts/native/$runtime/$project" -p:Analyze=false)
if [ "$runtime" = linux-arm64 ] && [ "$(uname -m)" != aarch64 ]; then
    options+=(-p:ObjCopyName=aarch64-linux-gnu-objcopy)
fi
dotnet publish "src/$project" "${options[@]}"
