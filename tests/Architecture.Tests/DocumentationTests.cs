using System.Text.RegularExpressions;

namespace Coordination.Architecture.Tests;

public sealed partial class DocumentationTests
{
    private static IEnumerable<string> Documents =>
        Repository.Files("*.md", "docs", "samples", "src", "tests", "bench", "eng")
            .Concat(Directory.EnumerateFiles(Repository.Root, "*.md").Select(file => Path.GetFileName(file)));

    [Fact]
    public void Every_relative_link_resolves()
    {
        var broken =
            from document in Documents
            from match in Link.Matches(WithoutCode(Repository.Text(document)))
            let target = match.Groups["target"].Value
            where !target.Contains("://", StringComparison.Ordinal) && !target.StartsWith("mailto:", StringComparison.Ordinal)
            let problem = Problem(document, target)
            where problem is not null
            select $"{document}: {target} {problem}";
        Rule.HasNoViolations(broken);
    }

    [Fact]
    public void Messages_and_comments_refer_only_to_current_doc_pages() => Rule.HasNoViolations(
        from file in Repository.Sources("src", "tests", "bench", "samples").Concat(Repository.Files("*", "conf", "deploy", "eng"))
        from page in PagesIn(Repository.Text(file))
        let problem = Problem("README.md", page)
        where problem is not null
        select $"{file}: {page} {problem}");

    [Fact]
    public void The_table_of_contents_lists_every_page()
    {
        string contents = Repository.Text("docs/toc.yml");

        Rule.HasNoViolations(Repository.Files("*.md", "docs").Where(page =>
            !page.StartsWith("docs/site/", StringComparison.Ordinal)
            && !contents.Contains($"href: {page["docs/".Length..]}\n", StringComparison.Ordinal)));
    }

    [Fact]
    public void The_manual_shows_the_destination_resolver_that_is_tested()
    {
        string source = Repository.Text("tests/Integrations.Tests/ServiceDiscovery/DeferringResolver.cs");

        Assert.Contains(
            source[source.IndexOf("sealed class", StringComparison.Ordinal)..],
            Repository.Text("docs/integrations/service-discovery.md"),
            StringComparison.Ordinal);
    }

    /// <summary>Paths in architecture.md are relative to the repository root or to a project folder.</summary>
    [Fact]
    public void Every_file_named_in_the_architecture_page_exists()
    {
        string[] homes = ["", "src/Server", "src/Client", "src/Protocol", "src/Recipes"];
        string page = Repository.Text("docs/internals/architecture.md");
        string[] named = [.. Source.Matches(page).Select(match => match.Groups["file"].Value).Distinct()];

        Rule.HasNoViolations(named.Where(file => !homes.Any(home => File.Exists(Path.Combine(Repository.Root, home, file)))));
        Assert.NotEmpty(named);
    }

    internal static IEnumerable<string> PagesIn(string text) => PagePath.Matches(text).Select(static match => match.Value);

    internal static string? Problem(string document, string target)
    {
        string[] parts = target.Split('#', 2);
        string folder = Path.GetDirectoryName(Path.Combine(Repository.Root, document))!;
        string file = parts[0].Length == 0 ? Path.Combine(Repository.Root, document) : Path.GetFullPath(Path.Combine(folder, parts[0]));
        if (!File.Exists(file) && !Directory.Exists(file))
            return "does not exist";
        if (parts.Length == 2 && file.EndsWith(".md", StringComparison.Ordinal) && !Anchors(File.ReadAllText(file)).Contains(parts[1]))
            return "has no such heading";
        return null;
    }

    /// <summary>Converts headings to anchors: lower case, with hyphens for spaces and without punctuation.</summary>
    private static HashSet<string> Anchors(string text) =>
    [
        .. from line in text.Split('\n')
           where line.StartsWith('#')
           let heading = Link.Replace(line, "${text}").TrimStart('#').Trim().ToLowerInvariant()
           select new string([.. heading.Where(c => char.IsLetterOrDigit(c) || c is ' ' or '-' or '_')]).Replace(' ', '-'),
    ];

    private static string WithoutCode(string text) => Code.Replace(text, "");

    [GeneratedRegex(@"\[(?<text>[^\]]*)\]\((?<target>[^)\s]+)\)", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex Link { get; }

    [GeneratedRegex(@"\bdocs/[\w/-]+\.md(#[\w-]+)?", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex PagePath { get; }

    [GeneratedRegex(@"`(?<file>[\w./]+\.cs)`", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex Source { get; }

    [GeneratedRegex(@"```.*?```|`[^`\n]*`", RegexOptions.Singleline, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex Code { get; }
}
