#!/usr/bin/env bash
# Checks that the checkout is ready to be tagged as the version in the first argument, and lists what is missing.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

if [[ $# -ne 1 || ! $1 =~ ^[0-9]+\.[0-9]+\.[0-9]+$ ]]; then
    echo "Usage: eng/check-release.sh MAJOR.MINOR.PATCH" >&2
    exit 2
fi
version=$1
status=0

require_line() {
    local file=$1 line=$2
    if ! grep --quiet --line-regexp " *${line//./\\.}" "$file"; then
        echo "$file lacks the line '$line'." >&2
        status=1
    fi
}

require_line Directory.Build.props "<Version>$version</Version>"
require_line deploy/helm/coordination/Chart.yaml "version: $version"
require_line deploy/helm/coordination/Chart.yaml "appVersion: \"$version\""
require_line CHANGELOG.md "## $version"
if [ ! -f "tests/Releases/$version.tar.gz" ]; then
    echo "tests/Releases/$version.tar.gz does not exist. Follow 'Record a release' in tests/Releases/README.md." >&2
    status=1
fi

[ "$status" -ne 0 ] || echo "Ready to tag v$version."
exit "$status"
