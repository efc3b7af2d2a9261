using System.Text;
using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Coordination.Architecture.Tests;

/// <summary>
/// Compiles every C# example in the documentation against the current packages. Helpers that a page's examples need are declared in
/// <c>ExampleContexts</c>, under the page's own path. A type declared in one example is visible to the other examples on that page.
/// </summary>
[Trait("Category", "Gate")]
public sealed partial class ExampleTests
{
    private const string ExampleContexts = "tests/Slow/Architecture.Slow.Tests/ExampleContexts";

    /// <summary>Pages with complete programs, which <see cref="ReadmeTests"/> compiles.</summary>
    private static readonly string[] Programs = ["README.md", "docs/getting-started.md"];

    private static readonly Lazy<MetadataReference[]> References = new(static () => [.. ServerCompilation.PlatformReferences()]);

    public static TheoryData<string> Pages =>
    [
        .. Repository.Files("*.md", "docs", "samples", "src", "tests", "bench", "eng")
            .Where(static page => !Programs.Contains(page) && Example.IsMatch(Repository.Text(page))),
    ];

    [Theory]
    [MemberData(nameof(Pages))]
    public void The_examples_on_each_documentation_page_compile(string page)
    {
        ArgumentNullException.ThrowIfNull(page);
        string contextFile = $"{ExampleContexts}/{Path.ChangeExtension(page, ".cs")}";
        string[] sources =
        [
            ReadmeTests.WebUsings,
            RecipeUsings(),
            Repository.Text($"{ExampleContexts}/Common.cs"),
            File.Exists(Path.Combine(Repository.Root, contextFile)) ? Repository.Text(contextFile) : "",
            Compose([.. Example.Matches(Repository.Text(page)).Select(static match => match.Groups["code"].Value)]),
        ];
        var compilation = CSharpCompilation.Create(
            "Examples",
            sources.Select(source => CSharpSyntaxTree.ParseText(source, path: page)),
            References.Value,
            new CSharpCompilationOptions(OutputKind.DynamicallyLinkedLibrary, nullableContextOptions: NullableContextOptions.Enable));

        Rule.HasNoViolations(compilation.GetDiagnostics(TestContext.Current.CancellationToken)
            .Where(static diagnostic => diagnostic.Severity >= DiagnosticSeverity.Warning && diagnostic.Id != "CS1701")
            .Select(static diagnostic => $"{diagnostic}\n    {diagnostic.Location.SourceTree?.GetText().Lines[diagnostic.Location.GetLineSpan().StartLinePosition.Line]}"));
    }

    /// <summary>The using directives that all examples assume, taken from the first example in recipes.md.</summary>
    private static string RecipeUsings()
    {
        string assumed = Example.Match(Repository.Text("docs/recipes.md")).Groups["code"].Value;
        var root = (CompilationUnitSyntax)CSharpSyntaxTree.ParseText(assumed).GetRoot();
        return string.Concat(root.Usings.Select(static directive => $"global {directive}\n"));
    }

    /// <summary>Wraps each example's statements in a method that may return a value, and appends the types it declares.</summary>
    private static string Compose(string[] examples)
    {
        var program = new StringBuilder("#pragma warning disable CS0162, CS1998\nstatic class Page\n{\n");
        var types = new StringBuilder();
        for (int i = 0; i < examples.Length; i++)
        {
            var root = (CompilationUnitSyntax)CSharpSyntaxTree.ParseText(Elision.Replace(examples[i], "")).GetRoot();
            program.Append($"static async Task<object?> Example{i + 1}(string[] args)\n{{\n");
            foreach (MemberDeclarationSyntax member in root.Members)
                (member is GlobalStatementSyntax ? program : types).Append(member.ToFullString());
            program.Append("return null;\n}\n");
        }

        return $"{program}}}\n{types}";
    }

    [GeneratedRegex(
        @"```csharp\n(?<code>.*?)```", RegexOptions.Singleline | RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex Example { get; }

    /// <summary>A line of three dots, which marks omitted code.</summary>
    [GeneratedRegex(@"^\.\.\.\n", RegexOptions.Multiline, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex Elision { get; }
}
