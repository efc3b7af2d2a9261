using System.Collections.Immutable;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Diagnostics;
using Microsoft.CodeAnalysis.Operations;

namespace Coordination.Analyzers;

/// <summary>Reports handles that are never released (COORD001), and code that never detects the loss of a handle (COORD003).</summary>
[DiagnosticAnalyzer(LanguageNames.CSharp)]
public sealed class HoldAnalyzer : DiagnosticAnalyzer
{
    /// <inheritdoc/>
    public override ImmutableArray<DiagnosticDescriptor> SupportedDiagnostics { get; } = [Rules.ReleaseHolds, Rules.WatchHolds];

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
        if (!Library.Acquires(call.TargetMethod) || IsExpectation(call))
            return;

        Destination destination = call.Follow();
        DiagnosticDescriptor? rule = destination switch
        {
            { ValueUsage: ValueUsage.Dropped or ValueUsage.Inspected } => HandleOwners.ReleasesHandle(call, context.ContainingSymbol) ? null : Rules.ReleaseHolds,
            { ValueUsage: ValueUsage.Released, At: IUsingOperation statement } when LostTokenCheck.AwaitsWithin(statement.Body) => Rules.WatchHolds,
            { ValueUsage: ValueUsage.Local, Local: { } local } => Analyze(call, destination.At, local, context.ContainingSymbol),
            _ => null,
        };
        if (rule is not null)
            context.ReportDiagnostic(Diagnostic.Create(rule, call.Syntax.GetLocation(), call.TargetMethod.Name));
    }

    private static DiagnosticDescriptor? Analyze(IInvocationOperation call, IOperation declaration, ILocalSymbol local, ISymbol member)
    {
        Destination[] uses = [.. call.References(local).Select(Operations.Follow)];
        bool endsBySelf = declaration.IsUsing();
        if (!endsBySelf && uses.All(static use => use.ValueUsage is ValueUsage.Dropped or ValueUsage.Inspected))
        {
            if (!HandleOwners.ReleasesHandle(call, member))
                return Rules.ReleaseHolds;
            endsBySelf = true;
        }

        // A variable that stores the task is not checked, because the handle itself ends up in another variable after the await.
        return !Library.IsTask(local.Type) && new LostTokenCheck(call, local, uses, endsBySelf).IsMissing() ? Rules.WatchHolds : null;
    }

    /// <summary>A call on the result of NSubstitute's <c>Received()</c> is an assertion and acquires nothing.</summary>
    private static bool IsExpectation(IInvocationOperation call) =>
        call.Receiver() is IInvocationOperation { TargetMethod.ContainingAssembly.Name: "NSubstitute" };
}
