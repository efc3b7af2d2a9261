#!/usr/bin/env bash
# Builds the arm64 and Windows servers for tests/Slow/Platform.Tests, with the tools that eng/install-peers.sh installs.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

eng/install-arm64-openssl.sh
eng/publish-native.sh Server linux-arm64
# Native AOT cannot build for Windows on Linux. The runtime can crash under Wine if it generates code.
dotnet publish src/Server --runtime win-x64 --self-contained --artifacts-path artifacts/publishing --output artifacts/windows \
    -p:PublishAot=false -p:PublishReadyToRun=false -p:DynamicCodeSupport=false
