#!/usr/bin/env bash
# Provides a Kubernetes control plane for the tests of the chart, in artifacts/tools: kube-apiserver, kube-controller-manager and kubectl
# from conda-forge, which needs micromamba, and etcd from Debian. A program that is already on the PATH is not installed again.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

prefix=$PWD/artifacts/tools
has() { command -v "$1" >/dev/null || [ -x "$prefix/bin/$1" ]; }

if ! has kube-apiserver || ! has kube-controller-manager || ! has kubectl; then
    if ! command -v micromamba >/dev/null; then
        echo "Cannot install the Kubernetes control plane, because micromamba is not on the PATH." \
            "Install micromamba, or put kube-apiserver, kube-controller-manager and kubectl on the PATH. Then run this script again." >&2
        exit 1
    fi

    action=create
    [ -d "$prefix/conda-meta" ] && action=install
    micromamba "$action" --yes --quiet --prefix "$prefix" --override-channels --channel conda-forge kubernetes-server kubernetes-client
    "$prefix/bin/kube-apiserver" --version
fi

# Installing the package would start etcd as a system service, so only its program is unpacked.
if ! has etcd; then
    download=$(mktemp --directory)
    trap 'rm -rf "$download"' EXIT
    chmod a+rwx "$download"
    apt-cache show etcd-server >/dev/null 2>&1 || apt-get update --quiet
    (cd "$download" && apt-get download --quiet etcd-server && dpkg-deb --extract etcd-server_*.deb files)
    install -D "$download/files/usr/bin/etcd" "$prefix/bin/etcd"
    "$prefix/bin/etcd" --version
fi
