#!/usr/bin/env bash
# Installs the programs that the tests use, on Debian 12. It does nothing if all are present.
# With --gate it installs only what .ci/run needs.
set -euo pipefail

packages=(
    zookeeper libzookeeper-java zookeeper-bin libzookeeper-mt-dev
    python3-kazoo python3-pytest python3-mock python3-objgraph
    libcurator-client-java libcurator-framework-java libcurator-recipes-java libcurator-discovery-java
    libjackson2-core-java libjackson2-databind-java libjackson2-annotations-java libguava-java libslf4j-java
    openjdk-17-jdk-headless
    iproute2 chromium strace
)
[ "${1:-}" = --gate ] || packages+=(
    gcc libc6-dev zlib1g-dev
    krb5-kdc krb5-admin-server libgssapi-krb5-2
    prometheus
    redis-server postgresql etcd-server etcd-client
    nginx zsh
    wine wine64
    clang gcc-aarch64-linux-gnu libc6-dev-arm64-cross qemu-user
)

missing=()
for package in "${packages[@]}"; do
    status=$(dpkg-query --show --showformat='${db:Status-Status}' "$package" 2>/dev/null || true)
    [ "$status" = installed ] || missing+=("$package")
done

if [ ${#missing[@]} -eq 0 ]; then
    echo "peers: all present"
    exit 0
fi

sudo=()
if [ "$(id -u)" -ne 0 ]; then
    sudo=(sudo -n)
fi

echo "peers: installing ${missing[*]}"
export DEBIAN_FRONTEND=noninteractive
"${sudo[@]}" apt-get update -qq
"${sudo[@]}" env DEBIAN_FRONTEND=noninteractive \
    apt-get install -y -qq --no-install-recommends -o Dpkg::Options::=--force-confold "${missing[@]}"
