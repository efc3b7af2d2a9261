using System.Globalization;
using Coordination.Bench.Targets;
using Coordination.Client;

namespace Coordination.Bench.Reporting;

/// <summary>Writes results into the documentation. Each table replaces only the text between its own start and end markers.</summary>
internal static class BenchmarkPage
{
    private static readonly string[] Folders = ["docs", "bench/results"];

    /// <summary>Replaces a section with the command line, the date, version and hardware, the conditions of the run, and the results.</summary>
    public static void Replace(string section, FormattableString conditions, Table table)
    {
        (string begin, string end) = ($"<!-- begin {section} -->", $"<!-- end {section} -->");
        string path = Folders
            .SelectMany(static folder => Directory.EnumerateFiles(Path.Combine(KnownServers.RepositoryRoot(), folder), "*.md", SearchOption.AllDirectories))
            .FirstOrDefault(file => File.ReadAllText(file).Contains(begin, StringComparison.Ordinal))
            ?? throw new InvalidOperationException($"No page in {string.Join(" or ", Folders)} contains {begin}.");
        string page = File.ReadAllText(path);
        string version = typeof(CoordinationClient).Assembly.GetName().Version!.ToString(3);
        string hardware = $"{Environment.ProcessorCount} cores{ProcessorModel()}";
        string content = string.Create(
            CultureInfo.InvariantCulture,
            $"""
            {begin}

            ```bash
            dotnet run -c Release --project bench -- {string.Join(' ', Environment.GetCommandLineArgs().Skip(1))}
            ```

            Measured on {DateTime.UtcNow:yyyy-MM-dd} with Coordination {version} on {hardware}, Linux, .NET {Environment.Version}.
            Server build: {KnownServers.Build}. {FormattableString.Invariant(conditions)}

            {table.ToMarkdown()}

            """);
        (int from, int to) = (page.IndexOf(begin, StringComparison.Ordinal), page.IndexOf(end, StringComparison.Ordinal));
        File.WriteAllText(path, page[..from] + content + page[to..]);
    }

    // Not every architecture reports a model name.
    private static string ProcessorModel() =>
        File.ReadLines("/proc/cpuinfo").FirstOrDefault(static line => line.StartsWith("model name", StringComparison.Ordinal)) is { } model
            ? $" ({model.Split(':', 2)[^1].Trim()})"
            : "";
}
