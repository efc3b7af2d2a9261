using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace Coordination.Analyzers;

/// <summary>Checks whether code that awaits other work while it holds a handle can detect the loss of that handle.</summary>
/// <param name="acquisition">The call that returned the handle.</param>
/// <param name="hold">The variable that stores the handle.</param>
/// <param name="uses">The uses of that variable.</param>
/// <param name="endsBySelf">
/// Whether the handle is released implicitly, at the end of the variable's scope or with the object that returned it.
/// </param>
internal sealed class LostTokenCheck(IInvocationOperation acquisition, ILocalSymbol hold, Destination[] uses, bool endsBySelf)
{
    /// <summary>Whether the code awaits other work while it holds the handle, with no way to detect its loss.</summary>
    public bool IsMissing()
    {
        if (uses.Any(Watches))
            return false;

        IOperation? scope = acquisition;
        while (scope is not null and not IBlockOperation)
            scope = scope.Parent;
        int from = acquisition.Syntax.Span.End;
        int to = endsBySelf ? int.MaxValue : uses.Where(static use => use.ValueUsage == ValueUsage.Released).Max(static use => EndOf(use.At));
        return scope is not null && Awaits(scope).Any(one =>
            one.Syntax.SpanStart >= from && one.Syntax.SpanStart < to && !one.Descendants().Any(IsHold));
    }

    /// <summary>Whether an operation contains an await, ignoring nested functions.</summary>
    public static bool AwaitsWithin(IOperation operation) => AwaitsOf(operation, static _ => false).Any();

    /// <summary>
    /// Whether this use of the handle can detect that the handle is lost. Passing the handle to other code counts as detection. Releasing
    /// the handle, or using a member that cannot report a loss, does not count.
    /// </summary>
    private static bool Watches(Destination use) => use switch
    {
        { ValueUsage: ValueUsage.Released } => false,
        { ValueUsage: ValueUsage.Inspected, At: IInvocationOperation call } => call.TargetMethod.Name is not ("CompleteAsync" or "RequestEnd"),
        { ValueUsage: ValueUsage.Inspected, At: IPropertyReferenceOperation member } =>
            member.Property.Name is not ("ReleaseRequestedToken" or "EndRequestedToken"),
        { ValueUsage: ValueUsage.Inspected } => false,
        _ => true,
    };

    /// <summary>The source position at which a handle is released: the end of a <c>using</c> statement, or the start of a call.</summary>
    private static int EndOf(IOperation release) => release is IUsingOperation ? release.Syntax.Span.End : release.Syntax.SpanStart;

    private static IEnumerable<IOperation> AwaitsOf(IOperation operation, Func<IOperation, bool> isUnheld)
    {
        if (operation is IAwaitOperation or IForEachLoopOperation { IsAsynchronous: true })
            yield return operation;
        foreach (IOperation child in operation.ChildOperations)
        {
            if (child is IAnonymousFunctionOperation or ILocalFunctionOperation || isUnheld(child))
                continue;
            foreach (IOperation found in AwaitsOf(child, isUnheld))
                yield return found;
        }
    }

    private IEnumerable<IOperation> Awaits(IOperation scope) => AwaitsOf(scope, IsNotAcquiredBranch);

    /// <summary>Whether an operation is the branch of an <c>if</c> that runs when no handle was acquired.</summary>
    private bool IsNotAcquiredBranch(IOperation operation) =>
        operation.Parent is IConditionalOperation branch && branch.Condition switch
        {
            IIsPatternOperation { Pattern: IConstantPatternOperation } test => branch.WhenTrue == operation && IsHold(test.Value),
            IIsPatternOperation { Pattern: INegatedPatternOperation { Pattern: IConstantPatternOperation } } test =>
                branch.WhenFalse == operation && IsHold(test.Value),
            IIsPatternOperation { Pattern: INegatedPatternOperation } test =>
                branch.WhenTrue == operation && test.Descendants().Contains(acquisition),
            IIsPatternOperation test => branch.WhenFalse == operation && test.Descendants().Contains(acquisition),
            IBinaryOperation { OperatorKind: BinaryOperatorKind.Equals } test =>
                branch.WhenTrue == operation && test.Descendants().Any(IsHold),
            IBinaryOperation { OperatorKind: BinaryOperatorKind.NotEquals } test =>
                branch.WhenFalse == operation && test.Descendants().Any(IsHold),
            _ => false,
        };

    private bool IsHold(IOperation operation) => operation switch
    {
        ILocalReferenceOperation reference => SymbolEqualityComparer.Default.Equals(reference.Local, hold),
        IConversionOperation conversion => IsHold(conversion.Operand),
        _ => false,
    };
}
