using System.Collections;
using System.Text.RegularExpressions;
using Coordination.Server.Configuration;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace Coordination.Architecture.Tests;

[Trait("Category", "Gate")]
public sealed partial class ReadmeTests
{
    /// <summary>The implicit usings of a Web SDK project.</summary>
    internal const string WebUsings =
        "global using System; global using System.Collections.Generic; global using System.IO; global using System.Linq;"
        + "global using System.Net.Http; global using System.Net.Http.Json; global using System.Threading;"
        + "global using System.Threading.Tasks;"
        + "global using Microsoft.AspNetCore.Builder;"
        + "global using Microsoft.AspNetCore.Hosting; global using Microsoft.AspNetCore.Http; global using Microsoft.AspNetCore.Routing;"
        + "global using Microsoft.Extensions.Configuration; global using Microsoft.Extensions.DependencyInjection;"
        + "global using Microsoft.Extensions.Hosting; global using Microsoft.Extensions.Logging;";

    [Fact]
    public void The_examples_of_the_readme_compile()
    {
        const string usings = "using Coordination.Recipes; using System.Reactive.Linq;\n";
        string[] programs = Programs("README.md");

        Assert.Equal(7, programs.Length);
        Rule.HasNoViolations(Errors(programs[0]));
        Assert.All(programs[1..], static program => Rule.HasNoViolations(Errors(usings + program)));
    }

    [Fact]
    public void The_getting_started_programs_compile()
    {
        string[] programs = Programs("docs/getting-started.md");

        Assert.NotEmpty(programs);
        Assert.All(programs, static program => Rule.HasNoViolations(Errors(program)));
    }

    [Fact]
    public void The_sample_configuration_file_causes_no_warning() =>
        Assert.Empty(ServerConfiguration.Read(Path.Combine(Repository.Root, "conf/zoo.cfg"), [], new Hashtable()).Warnings);

    private static string[] Programs(string page) =>
        [.. Snippet.Matches(Repository.Text(page)).Select(static match => match.Groups["code"].Value)];

    private static IEnumerable<string> Errors(string program) => CSharpCompilation.Create(
            "Readme",
            [CSharpSyntaxTree.ParseText(program, path: "README.md"), CSharpSyntaxTree.ParseText(WebUsings)],
            ServerCompilation.PlatformReferences(),
            new CSharpCompilationOptions(OutputKind.ConsoleApplication, nullableContextOptions: NullableContextOptions.Enable))
        .GetDiagnostics(TestContext.Current.CancellationToken)
        .Where(diagnostic => diagnostic.Severity >= DiagnosticSeverity.Warning && diagnostic.Id != "CS1701")
        .Select(diagnostic => diagnostic.ToString());

    [GeneratedRegex(
        @"```csharp\n(?<code>.*?)```", RegexOptions.Singleline | RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex Snippet { get; }
}
