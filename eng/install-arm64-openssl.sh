#!/usr/bin/env bash
# Unpacks Debian's libssl3:arm64 into artifacts/arm64/openssl. It stays out of the system, so that a test can also run the server without it.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

target=$PWD/artifacts/arm64/openssl
[ ! -f "$target/libssl.so.3" ] || exit 0

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
mkdir -p lists/partial "$target"
options=(-qq -o APT::Architecture=arm64 -o APT::Architectures=arm64 -o "Dir::State::Lists=$work/lists" -o "Dir::Cache=$work")
apt-get "${options[@]}" update
apt-get "${options[@]}" download libssl3:arm64
dpkg-deb --extract libssl3_*_arm64.deb files
cp files/usr/lib/aarch64-linux-gnu/lib{crypto,ssl}.so.3 "$target"
