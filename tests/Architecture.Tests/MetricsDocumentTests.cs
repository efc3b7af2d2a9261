using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Coordination.Architecture.Tests;

public sealed class MetricsDocumentTests
{
    private const string Document = "docs/reference/metrics.md";

    /// <summary>The first column header of each metrics table in the documentation.</summary>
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
    /// Finds the metric names in the source code. Some metrics are created through helper methods, so this matches any call whose first
    /// argument looks like a metric name, except calls that set a tag.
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
