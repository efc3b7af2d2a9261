using System.Collections.Immutable;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Diagnostics;
using Microsoft.CodeAnalysis.Operations;

namespace Coordination.Analyzers;

/// <summary>Reports code that blocks a thread on a task returned by the client or a recipe (COORD002).</summary>
[DiagnosticAnalyzer(LanguageNames.CSharp)]
public sealed class BlockingAnalyzer : DiagnosticAnalyzer
{
    /// <inheritdoc/>
    public override ImmutableArray<DiagnosticDescriptor> SupportedDiagnostics { get; } = [Rules.DoNotBlock];

    /// <inheritdoc/>
    public override void Initialize(AnalysisContext context)
    {
        context.ConfigureGeneratedCodeAnalysis(GeneratedCodeAnalysisFlags.None);
        context.EnableConcurrentExecution();
        context.RegisterCompilationStartAction(static start =>
        {
            if (Library.IsUsedBy(start.Compilation))
                start.RegisterOperationAction(OnUse, OperationKind.Invocation, OperationKind.PropertyReference);
        });
    }

    private static void OnUse(OperationAnalysisContext context)
    {
        if (BlockedOn(context.Operation) is { } task && SourceOf(task) is { } source)
            context.ReportDiagnostic(Diagnostic.Create(Rules.DoNotBlock, context.Operation.Syntax.GetLocation(), source.Name));
    }

    /// <summary>Returns the task on which an operation blocks its thread, if any.</summary>
    private static IOperation? BlockedOn(IOperation operation) => operation switch
    {
        IPropertyReferenceOperation { Property.Name: "Result", Instance: { } task } when Library.IsTask(task.Type) => UnwrapTask(task),
        IInvocationOperation { TargetMethod.Name: "Wait", Instance: { } task } when Library.IsTask(task.Type) => UnwrapTask(task),
        IInvocationOperation
        {
            TargetMethod.Name: "GetResult",
            Instance: IInvocationOperation { TargetMethod.Name: "GetAwaiter", Instance: { } task },
        } => UnwrapTask(task),
        _ => null,
    };

    private static IOperation UnwrapTask(IOperation task)
    {
        while (true)
        {
            switch (task)
            {
                case IConversionOperation conversion:
                    task = conversion.Operand;
                    break;
                case IInvocationOperation { Instance: { } inner } call when Operations.ReshapesTask(call.TargetMethod):
                    task = inner;
                    break;
                default:
                    return task;
            }
        }
    }

    /// <summary>Returns the library member that produced a task, if any.</summary>
    private static ISymbol? SourceOf(IOperation task)
    {
        ISymbol? member = task switch
        {
            IInvocationOperation call => call.TargetMethod,
            IPropertyReferenceOperation property => property.Property,
            ILocalReferenceOperation variable when IsOnlyBlockedOn(variable) => InitializingMethod(variable),
            _ => null,
        };
        return Library.Declares(member) ? member : null;
    }

    private static ISymbol? InitializingMethod(ILocalReferenceOperation variable) =>
        variable.InitialValue() is { } value && UnwrapTask(value) is IInvocationOperation call ? call.TargetMethod : null;

    /// <summary>
    /// Whether every use of a task variable is a blocking one. If the code also awaits or inspects the task, the task may be complete by
    /// the time its result is read.
    /// </summary>
    private static bool IsOnlyBlockedOn(ILocalReferenceOperation variable)
    {
        HashSet<IOperation> blocked = [.. variable.Root().Descendants().Select(BlockedOn).OfType<ILocalReferenceOperation>()];
        return variable.References(variable.Local).All(blocked.Contains);
    }
}
