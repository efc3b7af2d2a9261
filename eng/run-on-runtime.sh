#!/usr/bin/env bash
# Runs a built program on one version of .NET: eng/run-on-runtime.sh 11.0.0 PROGRAM.dll [ARGUMENT...]
# The runtime's Microsoft.Extensions assemblies replace the program's copies, even if those are newer.
set -euo pipefail
root=$(dirname "${BASH_SOURCE[0]}")/..
"$root/eng/install-runtime.sh" "$1"
runtime=$root/artifacts/runtimes/$1
dependencies=${2%.dll}.on-$1.json

/usr/bin/python3 - "${2%.dll}.deps.json" "$runtime/shared/Microsoft.AspNetCore.App/$1" >"$dependencies" <<'PYTHON'
import json, os, sys
dependencies = json.load(open(sys.argv[1]))
for libraries in dependencies["targets"].values():
    for name, library in libraries.items():
        if name.startswith("Microsoft.Extensions.") and os.path.exists(f"{sys.argv[2]}/{name.split('/')[0]}.dll"):
            library.pop("runtime", None)
json.dump(dependencies, sys.stdout)
PYTHON
exec "$runtime/dotnet" exec --roll-forward Major --depsfile "$dependencies" "${@:2}"
