using Coordination.Testing;

namespace Coordination.Architecture.Tests;

/// <summary>What the latest release's user docs show still works, or the changelog has an upgrade step for it.</summary>
[Trait("Category", "Gate")]
public sealed class ReleasedDocsTests
{
    private readonly string _root = ReleasedBuild.Source;
    private readonly UpgradeSteps _steps = new(Repository.Text("CHANGELOG.md"), ReleasedFiles.Latest);

    private string[] UserDocs =>
        ["README.md", .. Repository.FilesIn(_root, "*.md", "docs").Where(static page => page.Split('/')[1] is not ("internals" or "decisions"))];

    [Fact]
    public void Every_example_still_compiles_or_has_an_upgrade_step()
    {
        Examples examples = new(_root);
        string[] pages = [.. UserDocs.Where(page => examples.On(page).Length > 0)];

        Assert.Contains("docs/recipes/locks.md", pages);
        Rule.HasNoViolations(pages.SelectMany(examples.Failures).Select(_steps.Check));
    }

    [Fact]
    public void Every_documented_name_still_exists_or_has_an_upgrade_step()
    {
        ShownNames docs = new(string.Join('\n', UserDocs.Select(Text)));
        HashSet<string> current = ProductNames.In(Repository.Root, static _ => true);

        // If a removed type is not in the docs, a name such as Length there means the member of another type.
        HashSet<string> released = ProductNames.In(_root, type => current.Contains(type) || docs.Contains(type));

        Assert.Superset(new HashSet<string>(StringComparer.Ordinal) { "AcquireAsync", "--wait", "3016", "replicas" }, released);
        Rule.HasNoViolations(
            from name in released.Except(current, StringComparer.Ordinal)
            where docs.Contains(name)
            select _steps.Check(char.IsUpper(name[0]) ? name.Split('.')[^1] : name, $"{name} is removed."));
    }

    [Fact]
    public void Every_link_in_a_message_or_a_deployment_file_still_resolves_or_has_an_upgrade_step()
    {
        string[] links = [.. Repository.FilesIn(_root, "*", "src", "conf", "deploy").Select(Text).SelectMany(DocumentationTests.PagesIn)];

        Assert.NotEmpty(links);
        Rule.HasNoViolations(
            from link in links.Distinct(StringComparer.Ordinal)
            let problem = DocumentationTests.Problem("README.md", link)
            where problem is not null
            select _steps.Check(link, $"{link} {problem}."));
    }

    private string Text(string file) => File.ReadAllText(Path.Combine(_root, file));
}
