using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Coordination.Architecture.Tests;

/// <summary>The metrics reference lists exactly the instruments that the product creates.</summary>
public sealed class MetricsDocumentTests
{
    private const string Document = "docs/reference/metrics.md";

    /// <summary>The title of the first column of each table of instruments.</summary>
    private static readonly string[] Tables = ["Client instrument", "Recipe instrument", "Server instrument"];

    [Fact]
    public void Every_metric_is_documented() =>
        Rule.HasNoViolations(Created().Except(Documented(), StringComparer.Ordinal).Select(static name => $"{Document} lacks {name}"));

    [Fact]
    public void Every_documented_metric_exists() =>
        Rule.HasNoViolations(Documented().Except(Created(), StringComparer.Ordinal).Select(static name => $"src does not create {name}"));

    private static IEnumerable<string> Documented() =>
        from table in Tables
        from row in Repository.Table(Document, table)
        select row[0].Trim('`');

    /// <summary>
    /// Finds the instrument names in the sources. Helper methods create some instruments, so any call whose first argument is such a name
    /// counts, unless the call sets a tag.
    /// </summary>
    private static IEnumerable<string> Created() =>
        from file in Repository.Sources("src")
        where Repository.Text(file).Contains("System.Diagnostics.Metrics", StringComparison.Ordinal)
        from call in Repository.Parse(file).DescendantNodes().OfType<InvocationExpressionSyntax>()
        where !call.Expression.ToString().EndsWith("Tag", StringComparison.Ordinal)
        from literal in call.ArgumentList.Arguments.Take(1).Select(static first => first.Expression).OfType<LiteralExpressionSyntax>()
        where literal.Token.ValueText.StartsWith("coordination.", StringComparison.Ordinal)
        select literal.Token.ValueText;
}
