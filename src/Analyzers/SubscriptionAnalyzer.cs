using System.Collections.Immutable;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Diagnostics;
using Microsoft.CodeAnalysis.Operations;

namespace Coordination.Analyzers;

/// <summary>Reports discarded subscriptions to observables of the client or a recipe (COORD004).</summary>
[DiagnosticAnalyzer(LanguageNames.CSharp)]
public sealed class SubscriptionAnalyzer : DiagnosticAnalyzer
{
    /// <inheritdoc/>
    public override ImmutableArray<DiagnosticDescriptor> SupportedDiagnostics { get; } = [Rules.KeepSubscriptions];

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
        if (call.TargetMethod is { Name: "Subscribe", ReturnType.Name: "IDisposable" } && IsStatement(call) && IsFromLibrary(call.Receiver()))
            context.ReportDiagnostic(Diagnostic.Create(Rules.KeepSubscriptions, call.Syntax.GetLocation()));
    }

    private static bool IsStatement(IOperation call)
    {
        while (call.Parent is IConditionalAccessOperation access)
            call = access;
        return call.Parent is IExpressionStatementOperation { Syntax: ExpressionStatementSyntax };
    }

    /// <summary>Whether an observable comes from the library, directly or through Rx operators.</summary>
    private static bool IsFromLibrary(IOperation? observable)
    {
        while (observable is not null)
        {
            if (Library.Declares(observable.Type))
                return true;
            switch (observable)
            {
                case IConversionOperation conversion:
                    observable = conversion.Operand;
                    break;
                case ILocalReferenceOperation variable:
                    observable = variable.InitialValue();
                    break;
                case IPropertyReferenceOperation property:
                    return Library.Declares(property.Property);
                case IInvocationOperation call when Library.Declares(call.TargetMethod):
                    return true;
                case IInvocationOperation { TargetMethod.ContainingAssembly.Name: "System.Reactive" } call:
                    observable = call.Receiver();
                    break;
                default:
                    return false;
            }
        }

        return false;
    }
}
