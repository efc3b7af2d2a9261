using System.Globalization;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Coordination.Architecture.Tests;

/// <summary>Conventions that no analyzer checks.</summary>
[Trait("Category", "Gate")]
public sealed class TidyTests
{
    private const string Allowances = "tests/Slow/Architecture.Slow.Tests/Allowances.txt";
    private const int LongestMethod = 70;
    private const int LongestType = 600;
    private const int MaxFields = 20;
    private const int MaxConstructorParameters = 8;
    private const int LongestLine = 200;

    private static readonly string[] Everything = ["src", "tests", "samples", "bench"];

    [Fact]
    public void Git_can_check_out_every_file_on_Windows()
    {
        var root = new DirectoryInfo(Repository.Root);
        string[] folders = [.. root.EnumerateDirectories().Select(static folder => folder.Name).Except([".git", "artifacts"], StringComparer.Ordinal)];
        IEnumerable<string> files = root.EnumerateFiles().Select(static file => file.Name).Concat(Repository.Files("*", folders));

        Assert.DoesNotContain(files, static file => file.Any(static letter => letter is '<' or '>' or ':' or '"' or '\\' or '|' or '?' or '*'));
    }

    [Fact]
    public void Types_stay_within_the_line_limit_counting_all_their_partial_declarations() => Assert.Equal(
        Allowed("type"),
        Types().Select(static type => (type.Key, Lines: type.Sum(LinesOf)))
            .Where(static type => type.Lines > LongestType).ToDictionary(StringComparer.Ordinal));

    [Fact]
    public void Types_stay_within_the_field_limit_counting_auto_properties_and_captured_parameters() => Assert.Equal(
        Allowed("fields"),
        Types().Select(static type => (type.Key, Fields: type.Sum(FieldsOf) + HiddenFieldsOf([.. type])))
            .Where(static type => type.Fields > MaxFields).ToDictionary(StringComparer.Ordinal));

    [Fact]
    public void Constructors_stay_within_the_parameter_limit()
    {
        var longest =
            from file in Repository.Sources("src")
            from list in Repository.Parse(file).DescendantNodes().OfType<ParameterListSyntax>()
            where list.Parent is ConstructorDeclarationSyntax or TypeDeclarationSyntax && list.Parameters.Count > MaxConstructorParameters
            let type = list.Ancestors().OfType<TypeDeclarationSyntax>().First()
            group list.Parameters.Count by $"{file.Split('/')[1]}.{type.Identifier.ValueText}";
        Assert.Equal(Allowed("constructor"), longest.ToDictionary(static type => type.Key, static type => type.Max()));
    }

    [Fact]
    public void Methods_stay_within_the_line_limit()
    {
        var lengths =
            from file in Repository.Sources(Everything)
            from member in Repository.Parse(file).DescendantNodes(static node => LinesOf(node) > LongestMethod)
            where member is BaseMethodDeclarationSyntax or AccessorDeclarationSyntax or LocalFunctionStatementSyntax
            let span = member.SyntaxTree.GetLineSpan(TextOf(member))
            let lines = span.EndLinePosition.Line - span.StartLinePosition.Line + 1
            where lines > LongestMethod
            select ($"{file}#{NameOf(member)}", lines);
        Assert.Equal(Allowed("method"), lengths.ToDictionary(pair => pair.Item1, pair => pair.lines));
    }

    [Fact]
    public void No_line_is_longer_than_200_characters()
    {
        var violations =
            from file in Repository.Sources("src", "samples", "bench")
            from line in Repository.Text(file).Split('\n').Index()
            where line.Item.Length > LongestLine
            select $"{file}:{line.Index + 1}: {line.Item.Length} characters";
        Rule.HasNoViolations(violations);
    }

    [Fact]
    public void There_are_no_regions_and_no_disabled_warnings()
    {
        var violations =
            from file in Repository.Sources(Everything)
            where Repository.Parse(file).ContainsDirectives
            from trivia in Repository.Parse(file).DescendantTrivia()
            where trivia.IsKind(SyntaxKind.RegionDirectiveTrivia)
                || (trivia.IsKind(SyntaxKind.PragmaWarningDirectiveTrivia) && !file.StartsWith("tests/", StringComparison.Ordinal))
            select $"{file}: {trivia.ToString().Trim()}";
        Rule.HasNoViolations(violations);
    }

    [Fact]
    public void Comments_contain_no_markers_of_unfinished_work()
    {
        string[] words = ["TO" + "DO", "FIX" + "ME", "HA" + "CK"];
        var violations =
            from file in Repository.Sources(Everything)
            let source = Repository.Text(file)
            where words.Any(word => source.Contains(word, StringComparison.Ordinal))
            from trivia in Repository.Parse(file).DescendantTrivia()
            where trivia.IsKind(SyntaxKind.SingleLineCommentTrivia) || trivia.IsKind(SyntaxKind.MultiLineCommentTrivia)
                || trivia.IsKind(SyntaxKind.SingleLineDocumentationCommentTrivia)
            let text = trivia.ToFullString()
            where words.Any(word => text.Contains(word, StringComparison.Ordinal))
            select $"{file}: {text.Trim()}";
        Rule.HasNoViolations(violations);
    }

    /// <summary>
    /// <c>ConfigureAwait(false)</c> would move continuations off the simulated scheduler. Instead, each public member leaves the caller's
    /// synchronization context once, on entry.
    /// </summary>
    [Fact]
    public void The_client_and_the_recipes_never_call_ConfigureAwait_false()
    {
        var violations =
            from file in Repository.Sources("src/Client", "src/Recipes")
            from name in Repository.Parse(file).DescendantNodes().OfType<IdentifierNameSyntax>()
            where name.Identifier.ValueText == "ConfigureAwait" && name.Parent?.Parent is InvocationExpressionSyntax call
                && call.ArgumentList.Arguments.Any(argument => argument.ToString().EndsWith("false", StringComparison.Ordinal))
            select ServerCompilation.At(name);
        Rule.HasNoViolations(violations);
    }

    /// <summary>Without <c>RunContinuationsAsynchronously</c>, completing a task runs arbitrary continuations inline.</summary>
    [Fact]
    public void Completion_sources_run_their_continuations_asynchronously()
    {
        var violations =
            from file in Repository.Sources("src")
            from creation in Repository.Parse(file).DescendantNodes().OfType<BaseObjectCreationExpressionSyntax>()
            where CreatedType(creation).StartsWith("TaskCompletionSource", StringComparison.Ordinal)
            where !creation.ToString().Contains("RunContinuationsAsynchronously", StringComparison.Ordinal)
            select $"{ServerCompilation.At(creation)}: {creation}";
        Rule.HasNoViolations(violations);
    }

    /// <summary>In .NET 10, these methods report success even if the fsync fails.</summary>
    [Fact]
    public void Product_code_never_calls_Flush_true_or_FlushToDisk()
    {
        var violations =
            from file in Repository.Sources("src")
            from call in Repository.Parse(file).DescendantNodes().OfType<InvocationExpressionSyntax>()
            where call.ToString() is var text
                && (text.EndsWith(".Flush(true)", StringComparison.Ordinal) || text.EndsWith(".Flush(flushToDisk: true)", StringComparison.Ordinal)
                    || text.Contains("FlushToDisk(", StringComparison.Ordinal))
            select ServerCompilation.At(call);
        Rule.HasNoViolations(violations);
    }

    [Fact]
    public void Only_the_server_entry_point_calls_Exit_or_FailFast()
    {
        var violations =
            from file in Repository.Sources("src")
            where file != "src/Server/Program.cs"
            from call in Repository.Parse(file).DescendantNodes().OfType<MemberAccessExpressionSyntax>()
            where call.ToString() is "Environment.Exit" or "Environment.FailFast"
            select ServerCompilation.At(call);
        Rule.HasNoViolations(violations);
    }

    /// <summary>The declarations of each top-level type of the product, keyed by project and name.</summary>
    private static IEnumerable<IGrouping<string, TypeDeclarationSyntax>> Types() =>
        from file in Repository.Sources("src")
        from type in Repository.Parse(file).DescendantNodes(static node => node is not TypeDeclarationSyntax).OfType<TypeDeclarationSyntax>()
        group type by $"{file.Split('/')[1]}.{type.Identifier.ValueText}";

    private static int FieldsOf(TypeDeclarationSyntax type) => type.Members.OfType<FieldDeclarationSyntax>()
        .Where(static field => !field.Modifiers.Any(SyntaxKind.ConstKeyword) && !field.Modifiers.Any(SyntaxKind.StaticKeyword))
        .Sum(static field => field.Declaration.Variables.Count);

    /// <summary>
    /// Counts the fields that the compiler adds for auto-properties and captured constructor parameters. Records and options classes are
    /// exempt, because their values are not state that must be kept consistent.
    /// </summary>
    private static int HiddenFieldsOf(TypeDeclarationSyntax[] partials)
    {
        if (partials[0] is RecordDeclarationSyntax or InterfaceDeclarationSyntax
            || partials[0].Identifier.ValueText.EndsWith("Options", StringComparison.Ordinal))
        {
            return 0;
        }

        MemberDeclarationSyntax[] members =
        [
            .. partials.SelectMany(static part => part.Members).Where(static member => member is not BaseTypeDeclarationSyntax
                && !member.Modifiers.Any(SyntaxKind.StaticKeyword) && !member.Modifiers.Any(SyntaxKind.AbstractKeyword)),
        ];
        int properties = members.OfType<PropertyDeclarationSyntax>().Count(static property =>
            property.AccessorList?.Accessors.Any(static accessor => accessor is { Body: null, ExpressionBody: null }) == true);
        IEnumerable<string> parameters = partials.SelectMany(static part => part.ParameterList?.Parameters ?? default)
            .Select(static parameter => parameter.Identifier.ValueText);
        return properties + parameters.Intersect(members.SelectMany(NamesUsedBy), StringComparer.Ordinal).Count();
    }

    /// <summary>The identifiers that a member uses, except its own parameters. Skips initializers, which capture nothing.</summary>
    private static IEnumerable<string> NamesUsedBy(MemberDeclarationSyntax member)
    {
        SyntaxNode[] nodes = member is BaseFieldDeclarationSyntax
            ? []
            : [.. member.DescendantNodes(static node => node is not EqualsValueClauseSyntax { Parent: PropertyDeclarationSyntax })];
        return nodes.OfType<IdentifierNameSyntax>().Select(static name => name.Identifier.ValueText)
            .Except(nodes.OfType<ParameterSyntax>().Select(static parameter => parameter.Identifier.ValueText), StringComparer.Ordinal);
    }

    private static int LinesOf(SyntaxNode node)
    {
        FileLinePositionSpan span = node.SyntaxTree.GetLineSpan(node.Span);
        return span.EndLinePosition.Line - span.StartLinePosition.Line + 1;
    }

    /// <summary>The span of a declaration without its documentation and attributes.</summary>
    private static Microsoft.CodeAnalysis.Text.TextSpan TextOf(SyntaxNode member)
    {
        SyntaxNode? lastAttribute = member.ChildNodes().OfType<AttributeListSyntax>().LastOrDefault();
        return lastAttribute is null
            ? member.Span
            : Microsoft.CodeAnalysis.Text.TextSpan.FromBounds(lastAttribute.Span.End + 1, member.Span.End);
    }

    private static string NameOf(SyntaxNode member) => member switch
    {
        MethodDeclarationSyntax method => method.Identifier.ValueText,
        ConstructorDeclarationSyntax constructor => constructor.Identifier.ValueText,
        LocalFunctionStatementSyntax function => function.Identifier.ValueText,
        _ => member.Kind().ToString(),
    };

    private static string CreatedType(BaseObjectCreationExpressionSyntax creation) => creation switch
    {
        ObjectCreationExpressionSyntax explicitType => explicitType.Type.ToString(),
        { Parent: EqualsValueClauseSyntax { Parent: VariableDeclaratorSyntax { Parent: VariableDeclarationSyntax declaration } } } =>
            declaration.Type.ToString(),
        { Parent: EqualsValueClauseSyntax { Parent: PropertyDeclarationSyntax property } } => property.Type.ToString(),
        _ => "",
    };

    /// <summary>
    /// Reads the exemptions from a size limit. Each exemption states the exact current size, so the code cannot grow unnoticed.
    /// </summary>
    private static Dictionary<string, int> Allowed(string kind) =>
        Repository.Text(Allowances).Split('\n')
            .Where(line => line.Length > 0 && !line.StartsWith('#'))
            .Select(line => line.Split(' ', 4))
            .Where(fields => fields[0] == kind)
            .ToDictionary(fields => fields[1], fields => int.Parse(fields[2], CultureInfo.InvariantCulture));
}
