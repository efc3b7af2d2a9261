using System.Reflection;
using System.Xml.Linq;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Coordination.Architecture.Tests;

/// <summary>The allowed dependencies, read from the tables in docs/internals/architecture.md.</summary>
[Trait("Category", "Gate")]
public sealed class LayeringTests
{
    private const string Document = "docs/internals/architecture.md";
    private const string AllAbove = "all above";

    public static TheoryData<string, string> Projects => Rows("project");

    public static TheoryData<string, string> Folders => Rows("folder of Server");

    [Theory]
    [MemberData(nameof(Projects))]
    public void A_project_references_only_its_allowed_dependencies(string project, string allowed)
    {
        var references =
            from reference in XDocument.Load(Path.Combine(Repository.Root, $"src/{project}/{project}.csproj")).Descendants("ProjectReference")
            select Path.GetFileNameWithoutExtension(reference.Attribute("Include")!.Value.Replace('\\', '/'));
        Assert.Subset(Repository.Words(allowed).ToHashSet(), references.ToHashSet());
    }

    [Theory]
    [MemberData(nameof(Projects))]
    public void An_assembly_uses_only_its_allowed_dependencies(string project, string allowed)
    {
        const string prefix = "Coordination.";
        var used =
            from name in Assembly.Load(prefix + project).GetReferencedAssemblies()
            where name.Name!.StartsWith(prefix, StringComparison.Ordinal)
            select name.Name![prefix.Length..];
        Assert.Subset(Repository.Words(allowed).ToHashSet(), used.ToHashSet());
    }

    [Fact]
    public void Every_project_and_server_folder_is_listed_in_the_architecture_tables()
    {
        Assert.Equal(Names("src"), Repository.Table(Document, "project").Select(row => row[0]).Order(StringComparer.Ordinal));
        Assert.Subset(
            Repository.Table(Document, "folder of Server").Select(row => row[0]).ToHashSet(),
            Names("src/Server").ToHashSet());
    }

    [Theory]
    [MemberData(nameof(Folders))]
    public void A_server_folder_uses_only_its_allowed_dependencies(string folder, string allowed)
    {
        HashSet<string> permitted = [folder, .. Repository.Words(allowed)];
        var violations =
            from file in ServerCompilation.Folder(folder)
            from name in file.Root.DescendantNodes().OfType<SimpleNameSyntax>()
            let target = ServerCompilation.FolderOf(Meaning(file.Model, name))
            where target is not null && !permitted.Contains(target)
            select $"{ServerCompilation.At(name)}: {name} belongs to {target}";
        Rule.HasNoViolations(violations);
    }

    /// <summary>Each row of an architecture table may depend only on earlier rows, which rules out cycles.</summary>
    [Theory]
    [InlineData("project")]
    [InlineData("folder of Server")]
    public void The_allowed_dependencies_contain_no_cycle(string table)
    {
        string[][] rows = [.. Repository.Table(Document, table)];
        var violations =
            from row in rows.Index()
            where row.Item[1] != AllAbove
            from used in Repository.Words(row.Item[1])
            where !rows.Take(row.Index).Any(earlier => earlier[0] == used)
            select $"{row.Item[0]} may use {used}, which is not listed above it";
        Rule.HasNoViolations(violations);
    }

    [Theory]
    [MemberData(nameof(Folders))]
    public void A_server_file_uses_the_namespace_of_its_folder(string folder, string allowed)
    {
        _ = allowed;
        var outsiders =
            from file in ServerCompilation.Folder(folder)
            from declaration in file.Root.DescendantNodes().OfType<BaseNamespaceDeclarationSyntax>()
            let name = declaration.Name.ToString()
            where !IsHome(name, folder) && !name.StartsWith("Microsoft.Extensions.", StringComparison.Ordinal)
            select $"{file.File}: {name}";
        Rule.HasNoViolations(outsiders);
    }

    private static bool IsHome(string name, string folder) =>
        name == $"Coordination.Server.{folder}" || name.StartsWith($"Coordination.Server.{folder}.", StringComparison.Ordinal)
        || (folder is "Configuration" or "Embedded" && name == "Coordination.Server");

    private static ISymbol? Meaning(SemanticModel model, SimpleNameSyntax name)
    {
        SymbolInfo info = model.GetSymbolInfo(name);
        return info.Symbol ?? info.CandidateSymbols.FirstOrDefault();
    }

    private static IEnumerable<string> Names(string folder) =>
        Repository.Sources(folder)
            .Select(file => file[(folder.Length + 1)..].Split('/'))
            .Where(parts => parts.Length > 1)
            .Select(parts => parts[0])
            .Distinct()
            .Order(StringComparer.Ordinal);

    private static TheoryData<string, string> Rows(string firstColumn)
    {
        var rows = new TheoryData<string, string>();
        List<string> above = [];
        foreach (string[] row in Repository.Table(Document, firstColumn))
        {
            rows.Add(row[0], row[1] == AllAbove ? string.Join(", ", above) : row[1]);
            above.Add(row[0]);
        }

        return rows;
    }
}
