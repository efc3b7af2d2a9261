using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.Emit;

namespace Coordination.Architecture.Tests;

internal static class Snippet
{
    private static readonly CSharpCompilation Empty = CSharpCompilation.Create(
        "empty",
        references: [MetadataReference.CreateFromFile(typeof(object).Assembly.Location)],
        options: new(OutputKind.DynamicallyLinkedLibrary, concurrentBuild: false));

    public static CSharpCompilation Compile(string assemblyName, string source) =>
        Empty.WithAssemblyName(assemblyName).AddSyntaxTrees(CSharpSyntaxTree.ParseText(source));

    public static IEnumerable<string> Errors(CSharpCompilation compilation) => Errors(compilation.GetDiagnostics());

    /// <summary>Emits the declarations without method bodies.</summary>
    public static MetadataReference Emit(CSharpCompilation compilation)
    {
        using MemoryStream image = new();
        Rule.HasNoViolations(Errors(compilation.Emit(image, options: new EmitOptions(metadataOnly: true)).Diagnostics));
        return MetadataReference.CreateFromImage(image.ToArray());
    }

    private static IEnumerable<string> Errors(IEnumerable<Diagnostic> diagnostics) =>
        diagnostics.Where(static found => found.Severity == DiagnosticSeverity.Error).Select(static error => error.ToString());
}
