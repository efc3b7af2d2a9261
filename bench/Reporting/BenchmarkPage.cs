using System.Globalization;

namespace Coordination.Bench.Reporting;

/// <summary>Updates docs/internals/benchmarks.md. Each command replaces only the text between its own two markers.</summary>
internal static class BenchmarkPage
{
    /// <summary>Replaces a section, or appends it under its own heading if the page has no markers for it.</summary>
    public static void Replace(string repositoryRoot, string section, string content)
    {
        string path = Path.Combine(repositoryRoot, "docs", "internals", "benchmarks.md");
        string begin = $"<!-- begin {section} -->";
        string end = $"<!-- end {section} -->";
        string page = File.Exists(path) ? File.ReadAllText(path) : "# Benchmarks\n";
        string replacement = $"{begin}\n\n{content.Trim()}\n\n{end}";
        int from = page.IndexOf(begin, StringComparison.Ordinal);
        int to = page.IndexOf(end, StringComparison.Ordinal);
        page = from >= 0 && to > from
            ? page[..from] + replacement + page[(to + end.Length)..]
            : $"{page.TrimEnd()}\n\n## Results of `{section}`\n\n{replacement}\n";
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllText(path, page);
    }

    /// <summary>Formats a section: the command, the date and hardware, the conditions of the run, and the results.</summary>
    /// <param name="arguments">The command line of the run.</param>
    /// <param name="conditions">What can differ between runs. The page itself explains the method.</param>
    /// <param name="table">The results.</param>
    public static string Section(string arguments, FormattableString conditions, Table table) => string.Create(
        CultureInfo.InvariantCulture,
        $"""
        ```bash
        dotnet run -c Release --project bench -- {arguments}
        ```

        Measured on {DateTime.UtcNow:yyyy-MM-dd} on {Environment.ProcessorCount} cores{ProcessorModel()}, Linux, .NET {Environment.Version}.
        {FormattableString.Invariant(conditions)}

        {table.ToMarkdown()}
        """);

    // Not every architecture reports a model name.
    private static string ProcessorModel() =>
        File.ReadLines("/proc/cpuinfo").FirstOrDefault(static line => line.StartsWith("model name", StringComparison.Ordinal)) is { } model
            ? $" ({model.Split(':', 2)[^1].Trim()})"
            : "";
}
