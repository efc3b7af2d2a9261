using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Coordination.Architecture.Tests;

/// <summary>Checks that each top-level folder of a project uses only itself and the folders of lower layers.</summary>
/// <remarks>
/// Code can reach another folder only by naming one of its types or extension members, or through a third folder that does. So only those
/// names are bound, which takes a fraction of the time of a compilation.
/// </remarks>
internal sealed class FolderLayers(string project, IReadOnlyDictionary<string, int> layers)
{
    /// <summary>The name in a table of layers for the files that are directly in the project's folder.</summary>
    public const string Root = "(root)";

    public string[] Violations(IReadOnlyList<SyntaxTree> sources)
    {
        string[] folders = [.. sources.Select(FolderOf).Distinct()];
        string[] mismatches =
        [
            .. folders.Except(layers.Keys).Select(folder => $"src/{project}/{folder} is not in the table of layers"),
            .. layers.Keys.Except(folders).Select(folder => $"src/{project}/{folder} is in the table of layers, but has no source file"),
        ];
        return mismatches.Length > 0 ? mismatches : [.. ForbiddenReferences(sources).Distinct()];
    }

    private IEnumerable<string> ForbiddenReferences(IReadOnlyList<SyntaxTree> sources)
    {
        CSharpCompilation compilation = ServerCompilation.Compile($"Coordination.{project}", sources);
        ILookup<string, string> homes = (
            from tree in sources
            from name in DeclaredNames(tree)
            select (name, Folder: FolderOf(tree))).Distinct().ToLookup(pair => pair.name, pair => pair.Folder, StringComparer.Ordinal);
        return
            from tree in sources
            let folder = FolderOf(tree)
            let model = compilation.GetSemanticModel(tree)
            from token in tree.GetRoot().DescendantTokens()
            where token.IsKind(SyntaxKind.IdentifierToken) && homes[token.ValueText].Any(home => !MayUse(folder, home))
            from target in Targets(model, token.Parent!) ?? homes[token.ValueText]
            where !MayUse(folder, target)
            select $"{ServerCompilation.At(token.Parent!)}: {folder} (layer {layers[folder]}) uses {token.ValueText} of {target} (layer {layers[target]})";
    }

    /// <summary>The folders that declare what a node names, or null if the name does not bind, as when it depends on generated code.</summary>
    private IEnumerable<string>? Targets(SemanticModel model, SyntaxNode node)
    {
        ISymbol? symbol = node switch
        {
            SimpleNameSyntax => model.GetSymbolInfo(node) is var info && info.Symbol is null ? info.CandidateSymbols.FirstOrDefault() : info.Symbol,
            // The parts of a partial type use each other.
            BaseTypeDeclarationSyntax => model.GetDeclaredSymbol(node),
            _ => model.Compilation.GlobalNamespace,
        };
        return symbol is INamespaceSymbol ? [] : symbol?.Locations.Select(location => location.SourceTree).OfType<SyntaxTree>().Select(FolderOf);
    }

    private static IEnumerable<string> DeclaredNames(SyntaxTree tree) =>
        tree.GetRoot().DescendantNodes(static node => node is CompilationUnitSyntax or BaseNamespaceDeclarationSyntax or TypeDeclarationSyntax)
            .SelectMany(static IEnumerable<string> (node) => node switch
            {
                BaseTypeDeclarationSyntax { Parent: not TypeDeclarationSyntax, Identifier.ValueText: var name } =>
                    [name, name.EndsWith("Attribute", StringComparison.Ordinal) ? name[..^"Attribute".Length] : name],
                DelegateDeclarationSyntax { Parent: not TypeDeclarationSyntax } type => [type.Identifier.ValueText],
                MethodDeclarationSyntax { ParameterList.Parameters: [var first, ..] } method when first.Modifiers.Any(SyntaxKind.ThisKeyword) =>
                    [method.Identifier.ValueText],
                MethodDeclarationSyntax { Parent: ExtensionBlockDeclarationSyntax } method => [method.Identifier.ValueText],
                PropertyDeclarationSyntax { Parent: ExtensionBlockDeclarationSyntax } property => [property.Identifier.ValueText],
                _ => [],
            });

    private bool MayUse(string folder, string target) => folder == target || layers[target] < layers[folder];

    private string FolderOf(SyntaxTree tree) => tree.FilePath[$"src/{project}/".Length..].Split('/') is [var folder, _, ..] ? folder : Root;
}
