#!/usr/bin/env bash
# Provides helm for the tests of the chart. If it is not on the PATH, this installs conda-forge's build into artifacts/tools, where the
# tests also look. It needs micromamba for that.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

prefix=$PWD/artifacts/tools
if command -v helm >/dev/null || [ -x "$prefix/bin/helm" ]; then
    exit 0
fi

if ! command -v micromamba >/dev/null; then
    echo "Cannot install helm, because micromamba is not on the PATH. Install helm or micromamba, then run this script again." >&2
    exit 1
fi

action=create
[ -d "$prefix/conda-meta" ] && action=install
micromamba "$action" --yes --quiet --prefix "$prefix" --override-channels --channel conda-forge kubernetes-helm
"$prefix/bin/helm" version --short
