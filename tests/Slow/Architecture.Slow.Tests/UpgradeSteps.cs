using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Coordination.Architecture.Tests;

/// <summary>The changelog's sections "Before you upgrade" of the versions after a release. They excuse each break that they name as code.</summary>
internal sealed class UpgradeSteps
{
    private readonly ShownNames _names;

    public UpgradeSteps(string changelog, string release)
    {
        string text = changelog.ReplaceLineEndings("\n");
        int end = text.IndexOf($"\n## {release}\n", StringComparison.Ordinal);
        if (end < 0)
            throw new InvalidDataException($"The changelog has no heading '## {release}'.");
        _names = new(string.Join('\n',
            text[..end].Split(["\n## ", "\n### "], StringSplitOptions.None)
                .Where(static section => section.StartsWith("Before you upgrade", StringComparison.Ordinal))));
    }

    /// <summary>Returns the problem with its remedy, or null if a step has the name.</summary>
    public string? Check(string name, string problem)
    {
        string spelling = name.All(char.IsAsciiDigit) ? $"event {name}" : $"`{name}`";
        return _names.Contains(name) ? null : $"{problem}\n    Restore it, or name {spelling} under \"Before you upgrade\" in CHANGELOG.md.";
    }

    public string? Check(Diagnostic failure) =>
        Check(NameOf(failure.Location.SourceTree?.GetRoot().FindNode(failure.Location.SourceSpan)) ?? failure.Id, Examples.Describe(failure));

    /// <summary>Returns the type or member that an error is about. For an argument or a variable, that is what takes or returns the value.</summary>
    private static string? NameOf(SyntaxNode? node) => node switch
    {
        ArgumentSyntax { Parent.Parent: var call } => NameOf(call),
        { Parent: NameColonSyntax { Parent: ArgumentSyntax argument } } => NameOf(argument),
        { Parent: ArgumentSyntax argument } => NameOf(argument),
        SimpleNameSyntax name => name.Identifier.Text,
        QualifiedNameSyntax name => NameOf(name.Right),
        MemberAccessExpressionSyntax access => NameOf(access.Name),
        InvocationExpressionSyntax call => NameOf(call.Expression),
        ObjectCreationExpressionSyntax creation => NameOf(creation.Type),
        AwaitExpressionSyntax pending => NameOf(pending.Expression),
        AttributeSyntax attribute => NameOf(attribute.Name),
        BaseTypeSyntax parent => NameOf(parent.Type),
        MethodDeclarationSyntax method => method.Identifier.Text,
        _ => null,
    };
}
