#!/usr/bin/env bash
# Packs all packages and checks each one's README, icon, license, assembly, XML documentation, symbols and analyzers. A package that may use
# the internals of another must depend on its exact version. Then installs the tool outside the checkout, and uses its server,
# doctor and dashboard. An application takes a lock on that server with the precompiled SDK.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

output=$(mktemp -d)
server=
dashboard=
trap '[ -z "$dashboard" ] || kill "$dashboard" || true; [ -z "$server" ] || kill "$server"; rm -rf "$output"' EXIT

# Runs the README's pack command without precompiling the tool, which takes two minutes; the full suite does that. It must print no warning.
runtime=$(dotnet msbuild src/Client -getProperty:NETCoreSdkPortableRuntimeIdentifier)
dotnet pack --output "$output" "-p:PrecompileFor=$runtime" --verbosity quiet -warnaserror

failures=0
complain() {
    echo "package: $1" >&2
    failures=$((failures + 1))
}

for project in Protocol Client Recipes Server AspNetCore Caching Caching.Hybrid11 DataProtection Dashboard ServiceDiscovery \
    Aspire.Hosting DistributedLock Orleans Cli; do
    id="Coordination.$project"
    package=$(find "$output" -name "$id.[0-9]*.nupkg")
    symbols=$(find "$output" -name "$id.[0-9]*.snupkg")
    [ -f "$package" ] || { complain "$id was not packed"; continue; }
    [ -f "$symbols" ] || { complain "$id has no symbol package"; continue; }

    /usr/bin/python3 - "$id" "$package" "$symbols" <<'PYTHON' || complain "$id is incomplete"
import json, os, re, sys, zipfile
name, package, symbols = sys.argv[1:]
files = zipfile.ZipFile(package).namelist()
spec = zipfile.ZipFile(package).read(f"{name}.nuspec").decode("utf-8")
folder = "tools/net10.0/any" if name == "Coordination.Cli" else "lib/net10.0"
problems = [f"{file} is missing" for file in (f"{folder}/{name}.dll", f"{folder}/{name}.xml", "icon.png") if file not in files]
readme = zipfile.ZipFile(package).read("README.md").decode("utf-8")
if not readme.startswith(f"# {name}\n"):
    problems.append("the README does not start with the package's name")
problems += [f"the README's link {link} works only in the repository" for link in re.findall(r"\]\((?!https://)([^)]*)\)", readme)]
problems += [f"the manifest lacks {text}" for text in (
    f"<id>{name}</id>", '<license type="expression">Apache-2.0</license>', "<readme>README.md</readme>", "<description>") if text not in spec]
if re.search(r'<repository [^>]*url="(?!https://)', spec):
    problems.append("the repository's URL is not an HTTPS address")
if any(os.fsencode(f"{os.getcwd()}/src/") in zipfile.ZipFile(package).read(file) for file in files):
    problems.append("the package contains the path of this checkout")
analyzers = [file for file in files if file.startswith("analyzers/")]
if analyzers != (["analyzers/dotnet/cs/Coordination.Analyzers.dll"] if name == "Coordination.Recipes" else []):
    problems.append(f"the analyzers are {analyzers}")
if 'id="Coordination.Analyzers"' in spec:
    problems.append("the manifest depends on the analyzers as a separate package")
if "WindowsServices" in spec:
    problems.append("the manifest depends on the Windows service package")
if name == "Coordination.Cli" and b'"rollForward": "Major"' not in zipfile.ZipFile(package).read(f"{folder}/{name}.runtimeconfig.json"):
    problems.append("the tool does not roll forward to a later .NET")
if name == "Coordination.Cli":
    notices = zipfile.ZipFile(package).read(f"{folder}/THIRD-PARTY-NOTICES.txt").decode("utf-8")
    libraries = json.loads(zipfile.ZipFile(package).read(f"{folder}/{name}.deps.json"))["libraries"]
    wanted = [library.replace("/", "\n") for library, entry in libraries.items() if entry["type"] == "package"]
    wanted += ["Snappier Authors", "Redistributions in binary form", "Permission is hereby granted"]
    problems += [f"the notices lack {text!r}" for text in wanted if text not in notices]
if f"{folder}/{name}.pdb" not in zipfile.ZipFile(symbols).namelist():
    problems.append("the symbols are missing")
for problem in problems:
    print(f"{name}: {problem}", file=sys.stderr)
sys.exit(1 if problems else 0)
PYTHON
    echo "package: $(basename "$package") is complete"
done

/usr/bin/python3 - "$output" <<'PYTHON' || complain "a mixed update of packages would break at run time"
import glob, os, re, sys, zipfile
packages = {}
for path in glob.glob(os.path.join(sys.argv[1], "*.nupkg")):
    package = zipfile.ZipFile(path)
    spec = next(file for file in package.namelist() if file.endswith(".nuspec"))
    name = spec[:-len(".nuspec")]
    # The tool contains its dependencies, so their versions cannot be mixed.
    if name != "Coordination.Cli":
        packages[name] = package.read(spec).decode("utf-8"), package.read(f"lib/net10.0/{name}.dll")

def lets_in(assembly, friend):
    """Whether InternalsVisibleTo names the friend: the attribute's value is 01 00, the name with its length before it, and 00 00."""
    return b"\x01\x00" + bytes([len(friend)]) + friend.encode() + b"\x00\x00" in assembly

if not any(lets_in(assembly, name + ".Tests") for name, (_, assembly) in packages.items()):
    sys.exit("found no InternalsVisibleTo attribute for any package's tests, so this check is broken")
problems = 0
for name, (_, assembly) in packages.items():
    for friend, (spec, _) in packages.items():
        if friend == name or not lets_in(assembly, friend):
            continue
        asked = re.search(rf'<dependency id="{re.escape(name)}" version="([^"]*)"', spec)
        if asked and re.fullmatch(r"\[[^,\]]+\]", asked[1]):
            print(f"package: {friend} uses internals of {name} and requires exactly {asked[1]}")
        else:
            print(f"{friend} may use internals of {name} but accepts version {asked[1] if asked else 'none'}", file=sys.stderr)
            problems += 1
sys.exit(1 if problems else 0)
PYTHON

# An application that names old versions must restore without a downgrade (NU1605). A private package folder avoids a stale build of ours.
version=$(dotnet msbuild src/Client -getProperty:Version)
mkdir "$output/application"
cat >"$output/application/Application.csproj" <<PROJECT
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <TargetFramework>net10.0</TargetFramework>
    <NuGetAudit>false</NuGetAudit>
    <RestoreAdditionalProjectSources>$output</RestoreAdditionalProjectSources>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="Coordination.Caching;Coordination.DistributedLock;Coordination.Server" Version="$version" />
    <PackageReference Include="Microsoft.Extensions.Caching.Hybrid;Microsoft.Extensions.Hosting;Microsoft.Extensions.Logging.Abstractions"
                      Version="10.0.0" />
    <PackageReference Include="Polly.Core" Version="8.5.0" />
    <PackageReference Include="System.Reactive" Version="6.0.0" />
  </ItemGroup>
</Project>
PROJECT
dotnet restore "$output/application" --packages "$output/application/packages" --verbosity quiet ||
    complain "an application with the lowest supported dependencies does not restore"

# Service discovery needs later versions. An application that names the one that deadlocks must get a downgrade error.
restore_with_discovery() {
    sed -e 's/Coordination.Caching;[^"]*/Coordination.ServiceDiscovery/' \
        -e 's/Microsoft.Extensions.Caching.Hybrid;[^"]*/Microsoft.Extensions.ServiceDiscovery/' \
        -e "s/Version=\"10.0.0\"/Version=\"$1\"/" "$output/application/Application.csproj" >"$output/discovery/Discovery.csproj"
    dotnet restore "$output/discovery" --packages "$output/application/packages" --verbosity quiet
}
mkdir "$output/discovery"
restore_with_discovery 10.3.0 || complain "an application with the lowest supported service discovery does not restore"
[[ $(restore_with_discovery 10.0.0) == *NU1605* ]] || complain "an application can use a version of service discovery that deadlocks"

# Follows the README while the public source has our ids, in the same version and a higher one.
mkdir -p "$output/user/public"
/usr/bin/python3 - "$output" "$version" <<'PYTHON'
import re, sys, zipfile
output, version = sys.argv[1:]
for name in ("Coordination.AspNetCore", "Coordination.Client", "Coordination.Cli"):
    for rival in (version, "99.0.0"):
        with zipfile.ZipFile(f"{output}/user/public/{name}.{rival}.nupkg", "w") as package:
            fields = f"<id>{name}</id><version>{rival}</version><authors>Other</authors><description>Other</description>"
            package.writestr(f"{name}.nuspec", f"<package><metadata>{fields}</metadata></package>")
config = re.search(r"```xml\n(.*?)```", open("README.md", encoding="utf-8").read(), re.S)[1].replace("/path/to/feed", output)
open(f"{output}/user/nuget.config", "w").write(config.replace("<packageSources>", '<packageSources><add key="nuget.org" value="public" />'))
PYTHON
find "$output/application/packages" -name '*.nupkg' ! -name 'coordination.*' -exec cp {} "$output/user/public" \;
commands=$(sed -n -E "s|artifacts/feed|$output|; s|--global|--tool-path tools|; /^dotnet (tool install|add package) /p" README.md)
cd "$output/user"
export COORDINATION_CONFIG_DIR=$output/settings NUGET_PACKAGES=$output/cache
echo '<Project Sdk="Microsoft.NET.Sdk.Web"><PropertyGroup><TargetFramework>net10.0</TargetFramework></PropertyGroup></Project>' >User.csproj
bash -e -c "$commands" >install.log || { cat install.log; exit 1; }
[ -d "$NUGET_PACKAGES/coordination.client/$version/lib" ] || complain "the README's commands took a package from the public source"

mkfifo events
tools/coordination serve --port 0 --json >events &
server=$!
exec 3<events
address=$(timeout 60 sed -n '/"kind":"listening"/{s/.*"connectionString":"\([^"]*\)".*/\1/p;q}' <&3)
tools/coordination create /greeting hello --server "$address" >/dev/null
if [ "$(tools/coordination get /greeting --server "$address")" = hello ]; then
    echo "package: the installed tool serves on $address"
else
    complain "the installed tool does not return what it stored"
fi
tools/coordination doctor --server "$address" >doctor.log 2>&1 || { cat doctor.log; complain "the installed tool's doctor failed"; }

cat >Program.cs <<'PROGRAM'
using Coordination.Recipes;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

var builder = WebApplication.CreateBuilder();
builder.AddCoordination(args[0]);
await using var app = builder.Build();
await using var handle = await app.Services.GetRequiredService<IDistributedLockProvider>().CreateLock("check").AcquireAsync();
System.Console.WriteLine(handle.GetType().Assembly.Location);
PROGRAM
if timeout 120 dotnet run --no-restore -- "$address" >user.log 2>&1 && grep -q "/runtimes/$runtime/" user.log; then
    echo "package: an application takes a lock with the precompiled SDK"
else
    cat user.log
    complain "an application does not take a lock with the precompiled SDK"
fi

mkfifo link
tools/coordination ui --port 0 --server "$address" >link &
dashboard=$!
exec 4<link
url=$(timeout 60 sed -n '/^Dashboard: /{s///p;q}' <&4)
timeout 60 /usr/bin/python3 - "$url" <<'PYTHON' || complain "the installed tool does not serve the dashboard"
import json, sys, time, urllib.request
base, token = sys.argv[1].split("#token=")
opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
opener.addheaders = [("X-Coordination-Token", token)]
opener.open(base).read()
for view in ("overview", "locks"):
    # A view has no data until its first read has finished.
    while (reply := json.load(opener.open(f"{base}api/{view}")))["data"] is None and reply["error"] is None:
        time.sleep(0.1)
    if reply["error"] is not None:
        sys.exit(f"{view}: {reply['error']}")
print("package: the installed tool serves the dashboard")
PYTHON
kill "$dashboard"
wait "$dashboard" || complain "the installed tool's dashboard did not stop gracefully"
dashboard=
kill "$server"
wait "$server" || complain "the installed tool's server did not stop gracefully"
server=

[ "$failures" -eq 0 ]
