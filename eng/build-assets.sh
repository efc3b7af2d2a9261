#!/usr/bin/env bash
# Builds the files of a release into artifacts/assets.
#
#   eng/build-assets.sh packages           the NuGet packages
#   eng/build-assets.sh programs RUNTIME   an archive of the native server and tool, on a machine that can run them
#   eng/build-assets.sh image              the image for this machine's architecture, with docker
#   eng/build-assets.sh chart              the chart, with helm
#   eng/build-assets.sh checksums          SHA256SUMS of the files above
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

version=$(sed -n 's|.*<Version>\(.*\)</Version>.*|\1|p' Directory.Build.props)
assets=artifacts/assets
mkdir -p "$assets"
work=$(mktemp -d)
server=
# On Windows, the killed server's files can stay locked for a moment.
trap '[ -z "$server" ] || { kill "$server" && wait "$server"; } || true; rm -rf "$work" || true' EXIT

packages() {
    dotnet pack -p:ToolCode=Native -p:PrecompileFor=linux-x64 --output "$assets"
    NUGET_PACKAGES=$work/cache dotnet tool install Coordination.Cli --tool-path "$work" --source "$assets"
    "$work/coordination" --version
}

programs() {
    local runtime=${1:?Name the runtime, such as linux-x64} suffix='' folder=$work/archive address=127.0.0.1:21810
    [[ $runtime != win-* ]] || suffix=.exe
    eng/publish-native.sh Server "$runtime"
    eng/publish-native.sh Cli "$runtime"
    mkdir -p "$folder/conf"
    cp "artifacts/native/$runtime/Server/Coordination.Server$suffix" LICENSE "$folder"
    cp "artifacts/native/$runtime/Cli/Coordination.Cli$suffix" "$folder/coordination$suffix"
    cat "artifacts/native/$runtime"/{Server,Cli}/THIRD-PARTY-NOTICES.txt >"$folder/THIRD-PARTY-NOTICES.txt"
    cp conf/zoo.cfg "$folder/conf"
    if [[ $runtime == linux-* ]]; then
        mkdir "$folder/deploy"
        cp -R deploy/systemd "$folder/deploy"
    fi

    (cd "$work" && exec "$folder/Coordination.Server$suffix" archive/conf/zoo.cfg -DdataDir=data "-DclientPort=${address#*:}") &
    server=$!
    # Git Bash would rewrite the znode's path as a Windows path.
    MSYS_NO_PATHCONV=1 "$folder/coordination$suffix" create /greeting hello --server "$address" --connect-timeout 1m

    # Root's tar restores the owner, who must not be the user that built the archive.
    local owner=(--owner=0 --group=0)
    [[ $(tar --version) != bsdtar* ]] || owner=(--uid 0 --gid 0)
    (cd "$folder" && tar "${owner[@]}" --numeric-owner -czf - -- *) >"$assets/coordination-$version-$runtime.tar.gz"
}

image() {
    local tag=coordination:$version architecture
    docker build --file deploy/Dockerfile --tag "$tag" .
    docker run --rm "$tag" --version
    architecture=$(docker image inspect --format '{{.Architecture}}' "$tag")
    docker save "$tag" | gzip >"$assets/coordination-image-$version-$architecture.tar.gz"
}

chart() {
    eng/install-helm.sh
    PATH=$PATH:$PWD/artifacts/tools/bin helm package deploy/helm/coordination --destination "$assets"
}

checksums() {
    rm -f "$assets/SHA256SUMS"
    (cd "$assets" && sha256sum -- *) >"$work/SHA256SUMS"
    mv "$work/SHA256SUMS" "$assets"
}

case ${1:-} in
    packages | programs | image | chart | checksums) "$@" ;;
    *)
        echo "Usage: eng/build-assets.sh packages | programs RUNTIME | image | chart | checksums" >&2
        exit 2
        ;;
esac
