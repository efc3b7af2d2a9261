using System.Globalization;
using Microsoft.CodeAnalysis.CSharp;

namespace Coordination.Architecture.Tests;

/// <summary>The layers of each project, read from the tables in docs/internals/architecture.md.</summary>
public sealed class LayerTests
{
    private static readonly Dictionary<string, int> SampleLayers = new(StringComparer.Ordinal)
    {
        ["Low"] = 1,
        ["Left"] = 2,
        ["Right"] = 2,
        [FolderLayers.Root] = 3,
    };

    [Theory]
    [InlineData("Recipes")]
    [InlineData("Recipes/Configuration")]
    [InlineData("Cli")]
    [InlineData("Dashboard")]
    public void A_folder_uses_only_lower_layers(string project)
    {
        Dictionary<string, int> layers = (
            from row in Repository.Table("docs/internals/architecture.md", $"layer of {project}")
            from folder in Repository.Words(row[1])
            select (folder.Trim('`'), int.Parse(row[0], CultureInfo.InvariantCulture))).ToDictionary(StringComparer.Ordinal);

        Rule.HasNoViolations(
            new FolderLayers(project, layers).Violations([.. Repository.Sources($"src/{project}").Select(file => Repository.Parse(file).SyntaxTree)]));
    }

    [Theory]
    [InlineData("class A { Top? _top; }", "Top of (root) (layer 3)")]
    [InlineData("class A : Peer;", "Peer of Right (layer 2)")]
    [InlineData("class A { int M() => 1.Twice(); }", "Twice of Right (layer 2)")]
    [InlineData("class A { int M() => 1.Half; }", "Half of Right (layer 2)")]
    [InlineData("class A { int M() => Generated.Value.Twice(); }", "Twice of Right (layer 2)")]
    [InlineData("[Mark] class A;", "Mark of Right (layer 2)")]
    [InlineData("using static Peer;", "Peer of Right (layer 2)")]
    [InlineData("partial class Peer;", "Peer of Right (layer 2)")]
    public void A_reference_upward_or_sideways_is_reported_with_its_line(string code, string target) =>
        Assert.Equal([$"src/Sample/Left/Inner/A.cs:2: Left (layer 2) uses {target}"], Check("Left/Inner/A.cs", code));

    [Theory]
    [InlineData("class A : Bottom;")]
    [InlineData("/// <summary>See <see cref=\"Top\"/>.</summary>\nclass A;")]
    [InlineData("class A(int Top) { int Peer => Top; int Twice() => Peer; int M() => this.Twice(); }")]
    public void Lower_layers_comments_and_equal_names_are_allowed(string code) => Assert.Empty(Check("Left/A.cs", code));

    [Fact]
    public void The_table_lists_exactly_the_folders() => Assert.Equal(
        ["src/Sample/New is not in the table of layers", "src/Sample/Left is in the table of layers, but has no source file"],
        Check("New/A.cs", "class A;"));

    private static string[] Check(string path, string code)
    {
        (string Path, string Code)[] files =
        [
            ("Top.cs", "class Top : Peer;"),
            ("Right/Peer.cs", "partial class Peer : Bottom; class MarkAttribute : Attribute;"),
            ("Right/Numbers.cs", "static class Numbers { public static int Twice(this int n) => n * 2; extension(int n) { public int Half => n / 2; } }"),
            ("Low/Bottom.cs", "class Bottom;"),
            (path, "\n" + code),
        ];

        // A partial type is reported at each of its parts.
        return
        [
            .. new FolderLayers("Sample", SampleLayers)
                .Violations([.. files.Select(file => CSharpSyntaxTree.ParseText(file.Code, path: $"src/Sample/{file.Path}"))])
                .Where(static violation => !violation.StartsWith("src/Sample/Right/", StringComparison.Ordinal)),
        ];
    }
}
