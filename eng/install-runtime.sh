#!/usr/bin/env bash
# Assembles one version of the .NET and ASP.NET Core runtimes from NuGet's runtime packs, in artifacts/runtimes/VERSION.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

version=${1:?Name a version, such as 11.0.0.}
output=$PWD/artifacts/runtimes/$version
[ ! -x "$output/dotnet" ] || exit 0

platform=linux-$(uname -m | sed 's/x86_64/x64/; s/aarch64/arm64/')
project=$(mktemp -d)
trap 'rm -rf "$project"' EXIT
cat >"$project/Runtime.csproj" <<PROJECT
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup><TargetFramework>net10.0</TargetFramework></PropertyGroup>
  <ItemGroup>
    <PackageDownload Include="Microsoft.NETCore.App.Runtime.$platform;Microsoft.AspNetCore.App.Runtime.$platform" Version="[$version]" />
  </ItemGroup>
</Project>
PROJECT
dotnet restore "$project" --verbosity quiet
packages=$(dotnet msbuild "$project" -getProperty:NuGetPackageRoot)

for framework in Microsoft.NETCore.App Microsoft.AspNetCore.App; do
    mkdir -p "$output/shared/$framework/$version"
    find "$packages/${framework,,}.runtime.$platform/$version/runtimes" -type f -exec cp --target-directory "$output/shared/$framework/$version" {} +
done
mkdir -p "$output/host/fxr/$version"
cp "$output/shared/Microsoft.NETCore.App/$version/libhostfxr.so" "$output/host/fxr/$version"

# The packs have no launcher. Any version of it loads the runtime from its own folder.
cp "$(command -v dotnet)" "$output/dotnet"
