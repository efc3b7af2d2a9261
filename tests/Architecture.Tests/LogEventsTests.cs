using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Coordination.Architecture.Tests;

/// <summary>The log event reference lists every <c>[LoggerMessage]</c>. <c>UPDATE_API=1</c> regenerates its tables.</summary>
public sealed class LogEventsTests
{
    private const string Page = "docs/reference/log-events.md";

    /// <summary>
    /// The projects that write log events. Each has a section in the log event reference and logs under <c>Coordination.{project}</c>.
    /// </summary>
    private static readonly string[] Projects = ["Caching", "Client", "Dashboard", "DataProtection", "Recipes", "Server", "ServiceDiscovery"];

    [Fact]
    public void The_log_event_reference_matches_the_code()
    {
        string page = Repository.Text(Page);
        string wanted = Projects.Aggregate(page, static (text, project) => SettingsDocument.Replace(text, project, Table(project)));
        if (Environment.GetEnvironmentVariable("UPDATE_API") is not null)
            File.WriteAllText(Path.Combine(Repository.Root, Page), wanted);
        else
            Assert.Equal(wanted, page);
    }

    [Fact]
    public void Every_project_that_logs_has_a_section_in_the_log_event_reference() =>
        Assert.Equal(Projects, Events("src").Select(static logged => logged.Project).Distinct().Order(StringComparer.Ordinal));

    [Fact]
    public void Event_ids_are_unique_within_a_category() => Rule.HasNoViolations(
        from logged in Events("src")
        group logged.Name by (logged.Project, logged.Id) into names
        where names.Skip(1).Any()
        select $"{names.Key}: {string.Join(", ", names)}");

    private static string Table(string project) =>
        "| id | name | level | message |\n| --- | --- | --- | --- |\n"
        + string.Join('\n', Events($"src/{project}").OrderBy(static logged => logged.Id).Select(static logged =>
            $"| {logged.Id} | `{logged.Name}` | {logged.Level} | `{logged.Message.Replace("|", "\\|", StringComparison.Ordinal)}` |"));

    private static IEnumerable<LogEvent> Events(string folder) =>
        from file in Repository.Sources(folder)
        from method in Repository.Parse(file).DescendantNodes().OfType<MethodDeclarationSyntax>()
        from attribute in method.AttributeLists.SelectMany(static list => list.Attributes)
        where attribute.Name.ToString() == "LoggerMessage"
        select Read(file, method.Identifier.Text, attribute);

    private static LogEvent Read(string file, string method, AttributeSyntax attribute)
    {
        ExpressionSyntax[] arguments = [.. attribute.ArgumentList?.Arguments.Select(static argument => argument.Expression) ?? []];
        return arguments is [LiteralExpressionSyntax { Token.Value: int id }, MemberAccessExpressionSyntax level, var message]
            ? new LogEvent(file.Split('/')[1], id, method, level.Name.Identifier.Text, TextOf(message))
            : throw new InvalidOperationException($"{file}: write the attribute of {method} as [LoggerMessage(id, level, message)].");
    }

    private static string TextOf(ExpressionSyntax message) => message switch
    {
        LiteralExpressionSyntax literal => literal.Token.ValueText,
        BinaryExpressionSyntax { RawKind: (int)SyntaxKind.AddExpression } sum => TextOf(sum.Left) + TextOf(sum.Right),
        _ => throw new InvalidOperationException($"{ServerCompilation.At(message)}: a message template must consist of string literals."),
    };

    private sealed record LogEvent(string Project, int Id, string Name, string Level, string Message);
}
