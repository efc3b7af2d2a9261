using System.Text;
using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Coordination.Architecture.Tests;

/// <summary>
/// Compiles the C# examples of a checkout's pages against the current packages. Helpers that a page's examples need are declared in
/// <c>ExampleContexts</c>, under the page's own path. A type declared in one example is visible to the other examples on that page.
/// </summary>
internal sealed partial class Examples(string root)
{
    private const string Contexts = "tests/Slow/Architecture.Slow.Tests/ExampleContexts";

    /// <summary>The implicit usings of a Web SDK project.</summary>
    private const string WebUsings =
        "global using System; global using System.Collections.Generic; global using System.IO; global using System.Linq;"
        + "global using System.Net.Http; global using System.Net.Http.Json; global using System.Threading;"
        + "global using System.Threading.Tasks;"
        + "global using Microsoft.AspNetCore.Builder;"
        + "global using Microsoft.AspNetCore.Hosting; global using Microsoft.AspNetCore.Http; global using Microsoft.AspNetCore.Routing;"
        + "global using Microsoft.Extensions.Configuration; global using Microsoft.Extensions.DependencyInjection;"
        + "global using Microsoft.Extensions.Hosting; global using Microsoft.Extensions.Logging;";

    /// <summary>The README shows these only in its first program.</summary>
    private const string ReadmeUsings = "using Coordination.Recipes; using System.Reactive.Linq;\n";

    public static Examples Current { get; } = new(Repository.Root);

    public string[] On(string page) => [.. Example.Matches(Text(page)).Select(static match => match.Groups["code"].Value)];

    /// <summary>Returns the errors and warnings of a page's examples. Those of the README and Getting started are complete programs.</summary>
    public IEnumerable<Diagnostic> Failures(string page) => page switch
    {
        "README.md" => On(page).SelectMany(static (program, i) => ProgramFailures("README.md", i == 0 ? program : ReadmeUsings + program)),
        "docs/getting-started.md" => On(page).SelectMany(program => ProgramFailures(page, program)),
        _ => Compile(
            page, OutputKind.DynamicallyLinkedLibrary, RecipeUsings(), Text($"{Contexts}/Common.cs"), ContextOf(page), Compose(On(page))),
    };

    public static IEnumerable<Diagnostic> ProgramFailures(string page, string program) => Compile(page, OutputKind.ConsoleApplication, program);

    public static string Describe(Diagnostic failure) =>
        $"{failure}\n    {failure.Location.SourceTree?.GetText().Lines[failure.Location.GetLineSpan().StartLinePosition.Line]}";

    private static IEnumerable<Diagnostic> Compile(string page, OutputKind kind, params string[] sources) => CSharpCompilation.Create(
            "Examples",
            sources.Append(WebUsings).Select(source => CSharpSyntaxTree.ParseText(source, path: page)),
            ServerCompilation.PlatformReferences(),
            new CSharpCompilationOptions(kind, nullableContextOptions: NullableContextOptions.Enable))
        .GetDiagnostics(TestContext.Current.CancellationToken)
        .Where(static diagnostic => diagnostic.Severity >= DiagnosticSeverity.Warning && diagnostic.Id != "CS1701");

    private string Text(string file) => File.ReadAllText(Path.Combine(root, file));

    private string ContextOf(string page)
    {
        string file = $"{Contexts}/{Path.ChangeExtension(page, ".cs")}";
        return File.Exists(Path.Combine(root, file)) ? Text(file) : "";
    }

    /// <summary>The using directives that all examples assume, taken from the first example in recipes.md.</summary>
    private string RecipeUsings() =>
        string.Concat(SyntaxFactory.ParseCompilationUnit(On("docs/recipes.md")[0]).Usings.Select(static directive => $"global {directive}\n"));

    /// <summary>Wraps each example's statements in a method that may return a value, and appends the types it declares.</summary>
    private static string Compose(string[] examples)
    {
        var program = new StringBuilder("#pragma warning disable CS0162, CS1998\nstatic class Page\n{\n");
        var types = new StringBuilder();
        for (int i = 0; i < examples.Length; i++)
        {
            program.Append($"static async Task<object?> Example{i + 1}(string[] args)\n{{\n");
            foreach (MemberDeclarationSyntax member in SyntaxFactory.ParseCompilationUnit(Elision.Replace(examples[i], "")).Members)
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
