using System.Xml.Linq;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Coordination.Architecture.Tests;

/// <summary>The tool and the dashboard take their rules from the recipes, so that they cannot disagree.</summary>
public sealed class OneHomeTests
{
    [Theory]
    [InlineData("src/Cli", "Coordination.Dashboard", "src/Cli/Ui/")]
    [InlineData("src/Recipes", "Coordination.Recipes.Doctor", "src/Recipes/Doctor/")]
    public void Only_one_folder_of_a_project_names_the_namespace(string project, string name, string folder)
    {
        // Code inside the parent namespace can leave out the start of the name.
        string last = name.Split('.')[^1];
        Rule.HasNoViolations(
            from file in Containing(last, project)
            where !file.StartsWith(folder, StringComparison.Ordinal)
            where Repository.Parse(file).DescendantNodes().OfType<IdentifierNameSyntax>().Any(identifier => identifier.Identifier.Text == last)
            select $"{file} names {name}");
        Assert.DoesNotContain(Items(project, "Using"), item => item.StartsWith(name, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("src/Cli")]
    [InlineData("src/Dashboard")]
    public void The_project_links_no_source_file(string project) => Assert.Empty(Items(project, "Compile"));

    [Theory]
    [InlineData("__REVOKE__")]
    [InlineData("-__lock__")]
    [InlineData(":config-status")]
    [InlineData(":config-history")]
    public void A_stored_name_is_spelled_in_one_source_file(string name) => Assert.Single(
        Containing(name, "src"),
        file => Repository.Parse(file).DescendantTokens().Any(token => token.Text.Contains(name, StringComparison.Ordinal)));

    /// <summary>The shared pool does not retry an allocation that a nearly full heap refuses.</summary>
    [Fact]
    public void The_server_rents_bytes_only_from_its_own_pool() => Assert.Equal(
        ["src/Protocol/BufferPool.cs"], Containing("ArrayPool<byte>", "src/Protocol").Concat(Containing("ArrayPool<byte>", "src/Server")));

    private static IEnumerable<string> Containing(string text, string folder) =>
        Repository.Sources(folder).Where(file => Repository.Text(file).Contains(text, StringComparison.Ordinal));

    private static IEnumerable<string> Items(string project, string kind) =>
        from file in Repository.Files("*.csproj", project)
        from item in XDocument.Parse(Repository.Text(file)).Descendants(kind)
        select item.Attribute("Include")?.Value ?? "";
}
