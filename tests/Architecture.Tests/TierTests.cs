using System.Text.RegularExpressions;

namespace Coordination.Architecture.Tests;

/// <summary>Checks that <c>.ci/run</c> or <c>eng/test-full.sh</c> runs every test, and that every project is analyzed.</summary>
public sealed partial class TierTests
{
    private static readonly string[] Folders = ["src", "tests", "samples", "bench", "eng"];

    [Fact]
    public void Every_project_is_in_the_main_solution_or_in_the_slow_test_solution() => Rule.HasNoViolations(
        Repository.Files("*.csproj", Folders).Except(Projects("Recipes.sln")).Except(Projects("tests/Slow/Slow.sln")));

    /// <summary>The full suite runs the projects that match <c>tests/Slow/*/*.Tests.csproj</c>.</summary>
    [Fact]
    public void Every_test_is_run_by_the_fast_suite_or_by_the_full_suite()
    {
        string[] tested =
        [
            .. Projects("Recipes.sln").Where(static project => project.EndsWith("Tests.csproj", StringComparison.Ordinal))
                .Concat(Projects("tests/Slow/Slow.sln").Where(static project => SlowTestProject.IsMatch(project)))
                .Select(static project => project[..(project.LastIndexOf('/') + 1)]),
        ];
        Rule.HasNoViolations(
            from file in Repository.Sources(Folders)
            where !tested.Any(folder => file.StartsWith(folder, StringComparison.Ordinal)) && TestAttribute.IsMatch(Repository.Text(file))
            select file);
    }

    [Fact]
    public void The_image_build_receives_every_imported_build_file()
    {
        string[] sent = [.. Repository.Text(".dockerignore").Split('\n').Where(static line => line.StartsWith('!')).Select(static line => line[1..])];
        Rule.HasNoViolations(
            from file in Repository.Files("*.props", "src").Concat(Repository.Files("*.targets", "src"))
            where !sent.Any(prefix => file.StartsWith(prefix, StringComparison.Ordinal))
            select file);
    }

    private static IEnumerable<string> Projects(string solution) =>
        from match in ProjectPath.Matches(Repository.Text(solution))
        let path = Path.Combine(Repository.Root, solution, "..", match.Value.Replace('\\', '/'))
        select Path.GetRelativePath(Repository.Root, path).Replace('\\', '/');

    [GeneratedRegex("""[^"]+\.csproj""", RegexOptions.None, matchTimeoutMilliseconds: -1)]
    private static partial Regex ProjectPath { get; }

    [GeneratedRegex(@"^tests/Slow/[^/]+/[^/]+\.Tests\.csproj$", RegexOptions.None, matchTimeoutMilliseconds: -1)]
    private static partial Regex SlowTestProject { get; }

    [GeneratedRegex(@"^ *\[(?:Fact|Theory)\b", RegexOptions.Multiline, matchTimeoutMilliseconds: -1)]
    private static partial Regex TestAttribute { get; }
}
