#!/usr/bin/env bash
# Fails if a direct or transitive NuGet dependency of any project has a known vulnerability.
# The gate does not run it, because a new advisory would fail changes that have nothing to do with it.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

audit() {
    dotnet restore "$1" --force -p:NuGetAudit=true -p:NuGetAuditMode=all -p:NuGetAuditLevel=low -p:TreatWarningsAsErrors=true
}

# NuGet reports nothing if no package source has vulnerability data. So first check that it reports a version with a known advisory.
probe=$(mktemp -d)
trap 'rm -rf "$probe"' EXIT
cat >"$probe/Probe.csproj" <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup><TargetFramework>net10.0</TargetFramework></PropertyGroup>
  <ItemGroup><PackageReference Include="Newtonsoft.Json" Version="12.0.3" /></ItemGroup>
</Project>
PROJECT
audit "$probe/Probe.csproj" >"$probe/log" 2>&1 || true
if ! grep --quiet 'NU190[1-4]' "$probe/log"; then
    cat "$probe/log" >&2
    echo "Cannot audit: NuGet did not report a package that is known to be vulnerable. Use a package source that has vulnerability data." >&2
    exit 2
fi

status=0
for solution in Recipes.sln tests/Slow/Slow.sln; do
    audit "$solution" || status=1
done
exit "$status"
