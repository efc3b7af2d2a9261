using System.Collections.Immutable;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Diagnostics;
using Microsoft.CodeAnalysis.Operations;

namespace Coordination.Analyzers;

/// <summary>Reports a leading, trailing or doubled slash in a name that is passed to a recipe's provider (COORD005).</summary>
[DiagnosticAnalyzer(LanguageNames.CSharp)]
public sealed class NameAnalyzer : DiagnosticAnalyzer
{
    /// <inheritdoc/>
    public override ImmutableArray<DiagnosticDescriptor> SupportedDiagnostics { get; } = [Rules.NoExtraSlash];

    /// <inheritdoc/>
    public override void Initialize(AnalysisContext context)
    {
        context.ConfigureGeneratedCodeAnalysis(GeneratedCodeAnalysisFlags.None);
        context.EnableConcurrentExecution();
        context.RegisterCompilationStartAction(static start =>
        {
            if (Library.IsUsedBy(start.Compilation))
                start.RegisterOperationAction(OnCall, OperationKind.Invocation);
        });
    }

    private static void OnCall(OperationAnalysisContext context)
    {
        var call = (IInvocationOperation)context.Operation;
        IMethodSymbol method = call.TargetMethod;
        if (!Library.Declares(method))
            return;

        ITypeSymbol owner = method.IsExtensionMethod ? method.Parameters[0].Type : method.ContainingType;
        if (!Library.Declares(owner) || !owner.Name.EndsWith("Provider", StringComparison.Ordinal))
            return;

        IEnumerable<IOperation> names = call.Arguments
            .Where(static argument => argument.Parameter?.Name is "name" or "names")
            .SelectMany(static argument => argument.Value.Elements());
        foreach (IOperation name in names.Where(static name => HasExtraSlash(TextOf(name))))
            context.ReportDiagnostic(Diagnostic.Create(Rules.NoExtraSlash, name.Syntax.GetLocation(), method.Name));
    }

    private static bool HasExtraSlash(string name) => name.Length > 0 && name.Split('/').Any(static segment => segment.Length == 0);

    /// <summary>Returns the text of a string, with a question mark for each part that is known only at run time.</summary>
    private static string TextOf(IOperation value) => value switch
    {
        { ConstantValue: { HasValue: true, Value: string text } } => text,
        IInterpolatedStringOperation interpolated => string.Concat(interpolated.Parts.Select(TextOf)),
        IInterpolatedStringTextOperation part => TextOf(part.Text),
        IInterpolationOperation hole => TextOf(hole.Expression),
        IBinaryOperation { OperatorKind: BinaryOperatorKind.Add, OperatorMethod: null } sum => TextOf(sum.LeftOperand) + TextOf(sum.RightOperand),
        _ => "?",
    };
}
