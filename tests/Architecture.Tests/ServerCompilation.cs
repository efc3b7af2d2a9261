using System.Collections.Concurrent;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Coordination.Architecture.Tests;

/// <summary>
/// Compiles the server's sources, so that architecture tests can check symbols instead of text. Source generators are skipped, because no
/// test needs their output.
/// </summary>
internal static class ServerCompilation
{
    private const string ImplicitUsings =
        "global using System; global using System.Collections.Generic; global using System.IO; global using System.Linq;"
        + "global using System.Net.Http; global using System.Threading; global using System.Threading.Tasks;"
        + "global using static System.FormattableString;";

    // All tests share the references and semantic models, because the compiler caches metadata and bindings in them.
    private static readonly ConcurrentDictionary<string, Lazy<MetadataReference>> References = new(StringComparer.Ordinal);
    private static readonly Lazy<SemanticModel[]> Models = new(Create);

    /// <summary>Returns the syntax tree and semantic model of each file in one folder of the server.</summary>
    public static IEnumerable<(string File, SyntaxNode Root, SemanticModel Model)> Folder(string folder) =>
        from model in Models.Value
        let tree = model.SyntaxTree
        where tree.FilePath.StartsWith($"src/Server/{folder}/", StringComparison.Ordinal)
        select (tree.FilePath, tree.GetRoot(), model);

    /// <summary>Returns the server folder that declares a symbol, or null if it is declared elsewhere.</summary>
    public static string? FolderOf(ISymbol? symbol)
    {
        const string prefix = "Coordination.Server.";
        string name = symbol switch
        {
            null or INamespaceSymbol => "",
            _ => symbol.ContainingNamespace?.ToDisplayString() ?? "",
        };
        return name.StartsWith(prefix, StringComparison.Ordinal) ? name[prefix.Length..].Split('.')[0] : null;
    }

    public static string At(SyntaxNode node) =>
        $"{node.SyntaxTree.FilePath}:{node.GetLocation().GetLineSpan().StartLinePosition.Line + 1}";

    public static IEnumerable<MetadataReference> PlatformReferences(params string[] except) =>
        from path in ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
        where !except.Contains(Path.GetFileNameWithoutExtension(path))
        select References.GetOrAdd(path, static file => new(() => MetadataReference.CreateFromFile(file))).Value;

    /// <summary>Compiles sources in place of the assembly with this name.</summary>
    public static CSharpCompilation Compile(string assembly, IEnumerable<SyntaxTree> sources) => CSharpCompilation.Create(
        assembly,
        sources.Append(CSharpSyntaxTree.ParseText(ImplicitUsings, path: "ImplicitUsings.cs")),
        PlatformReferences(except: assembly),
        new CSharpCompilationOptions(OutputKind.ConsoleApplication, allowUnsafe: true, nullableContextOptions: NullableContextOptions.Disable));

    private static SemanticModel[] Create()
    {
        CSharpCompilation compilation = Compile("Coordination.Server", Repository.Sources("src/Server").Select(file => Repository.Parse(file).SyntaxTree));
        return [.. compilation.SyntaxTrees.Select(tree => compilation.GetSemanticModel(tree))];
    }
}
