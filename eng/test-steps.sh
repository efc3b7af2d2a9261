# Shared by .ci/run and eng/test-full.sh, which source it in the repository's root.

export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1 DOTNET_CLI_UI_LANGUAGE=en NO_COLOR=1 TERM=dumb
export COORDINATION_REQUIRE_PEERS=1

results=$PWD/artifacts/test-results
rm -rf "$results"
mkdir -p "$results"
broken=0
outcomes=()
# The limit only ends a run that hangs. 0 turns it off.
time_limit=60m

# step NAME COMMAND...: a failed step does not stop the later ones.
step() {
    local name=$1 started=$SECONDS outcome=ok
    shift
    echo "=== $name"
    "$@" || { outcome="FAILED with exit code $?"; broken=1; }
    outcomes+=("$name: $outcome after $((SECONDS - started)) s")
    echo "=== ${outcomes[-1]}"
}

# run_tests ARGUMENT...: calls "dotnet test" and records every test's result and duration.
run_tests() {
    timeout --kill-after=30 "$time_limit" dotnet test --report-xunit-trx --results-directory "$results" "$@"
}

# run_built_on_runtime VERSION PROJECT ARGUMENT...: runs a built test project on that version of .NET and of Microsoft.Extensions.
run_built_on_runtime() {
    timeout --kill-after=30 "$time_limit" eng/run-on-runtime.sh "$1" "$2/bin/Debug/net10.0/Coordination.${2##*/}.dll" \
        --no-progress --report-xunit-trx --report-xunit-trx-filename "$1-${2##*/}.trx" --results-directory "$results" "${@:3}"
}

# run_category CATEGORY ARGUMENT...: runs the slow tests of one category. It skips projects without such tests.
run_category() {
    local category=$1 project module modules=
    shift
    for project in tests/Slow/*/*.Tests.csproj; do
        grep --recursive --quiet --include='*.cs' --fixed-strings "\"Category\", \"$category\"" "${project%/*}" || continue
        module=${project%/*}/bin/Debug/net10.0/Coordination.$(basename "$project" .csproj).dll
        [ -f "$module" ] || { echo "$module was not built." >&2; return 1; }
        modules+=${modules:+;}$module
    done
    [ -n "$modules" ] || { echo "No test has the category $category." >&2; return 1; }
    run_tests --test-modules "$modules" --filter-trait "Category=$category" "$@"
}

# Prints the report, whose last line is "tests: N passed, N failed", and exits.
finish() {
    printf '=== %s\n' "${outcomes[@]}" "finished after $SECONDS s"
    /usr/bin/python3 eng/test-report.py "$results" || broken=1
    exit "$broken"
}
