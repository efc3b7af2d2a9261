using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Operations;

namespace Coordination.Analyzers;

/// <summary>Helpers that trace how a value flows through the Roslyn operations of one member.</summary>
internal static class Operations
{
    /// <summary>Returns the outermost body that contains an operation, including any enclosing functions.</summary>
    public static IOperation Root(this IOperation operation)
    {
        while (operation.Parent is { } parent)
            operation = parent;
        return operation;
    }

    /// <summary>Returns every reference to a local variable, excluding its declaration.</summary>
    public static IEnumerable<ILocalReferenceOperation> References(this IOperation anywhere, ILocalSymbol local) =>
        anywhere.Root().Descendants().OfType<ILocalReferenceOperation>()
            .Where(reference => SymbolEqualityComparer.Default.Equals(reference.Local, local));

    /// <summary>
    /// Returns the initializer of a local variable, if it precedes this reference. That condition ensures that following a chain of
    /// initializers terminates, even in code that does not compile.
    /// </summary>
    public static IOperation? InitialValue(this ILocalReferenceOperation variable) =>
        variable.Root().Descendants().OfType<IVariableDeclaratorOperation>()
            .FirstOrDefault(declarator => SymbolEqualityComparer.Default.Equals(declarator.Symbol, variable.Local)
                && declarator.Syntax.Span.End <= variable.Syntax.SpanStart)
            ?.GetVariableInitializer()?.Value;

    /// <summary>Returns the receiver of an instance method or an extension method.</summary>
    public static IOperation? Receiver(this IInvocationOperation call) =>
        call.Instance ?? (call.TargetMethod.IsExtensionMethod ? call.Arguments.FirstOrDefault()?.Value : null);

    /// <summary>Returns the elements of an array, a collection expression or a <c>params</c> argument, or else the value itself.</summary>
    public static IEnumerable<IOperation> Elements(this IOperation value) => value switch
    {
        IConversionOperation conversion => conversion.Operand.Elements(),
        IArrayCreationOperation array => array.Initializer?.ElementValues ?? Enumerable.Empty<IOperation>(),
        ICollectionExpressionOperation collection => collection.Elements,
        _ => [value],
    };

    public static bool IsUsing(this IOperation declaration) =>
        declaration is IVariableDeclaratorOperation { Parent.Parent: IVariableDeclarationGroupOperation { Parent: { } statement } }
        && statement is IUsingDeclarationOperation or IUsingOperation;

    /// <summary>Whether a method only wraps or converts a task, as <c>ConfigureAwait</c> does.</summary>
    public static bool ReshapesTask(IMethodSymbol method) =>
        method.Name is "ConfigureAwait" or "AsTask" or "Preserve" or "WaitAsync" && !Library.Declares(method);

    /// <summary>Follows a value, or the task that produces it, through the enclosing operations to its final use.</summary>
    public static Destination Follow(this IOperation value)
    {
        while (value.Parent is { } parent)
        {
            switch (parent)
            {
                case IConversionOperation or IAwaitOperation or ICoalesceOperation or IConditionalOperation:
                case IConditionalAccessOperation access when access.WhenNotNull == value:
                case IPropertyReferenceOperation { Property.Name: "Result" } result when Library.IsTask(result.Instance?.Type):
                case IInvocationOperation call when call.Instance == value && IsStillTheSame(call.TargetMethod):
                    value = parent;
                    break;
                case IConditionalAccessOperation access:
                    value = access.WhenNotNull.DescendantsAndSelf().First(static one => one is IConditionalAccessInstanceOperation);
                    break;
                default:
                    return EndOf(value, parent);
            }
        }

        return new(ValueUsage.Escaped, value);
    }

    private static bool IsStillTheSame(IMethodSymbol method) =>
        ReshapesTask(method) || (method.Name is "GetAwaiter" or "GetResult" && !Library.Declares(method));

    private static Destination EndOf(IOperation value, IOperation parent) => parent switch
    {
        // A lambda's expression body does not count as a discarded value, although Roslyn represents it as a statement. The lambda's caller
        // may expect it to throw.
        IExpressionStatementOperation { Syntax: ExpressionStatementSyntax } => new(ValueUsage.Dropped, parent),
        IVariableInitializerOperation { Parent: IVariableDeclaratorOperation declarator } => new(ValueUsage.Local, declarator, declarator.Symbol),
        ISimpleAssignmentOperation assignment when assignment.Value == value => assignment.Target switch
        {
            IDiscardOperation => new(ValueUsage.Dropped, parent),
            ILocalReferenceOperation target => new(ValueUsage.Local, parent, target.Local),
            _ => new(ValueUsage.Escaped, parent),
        },
        ISimpleAssignmentOperation => new(ValueUsage.Inspected, parent),
        IIsPatternOperation match => Matched(match),
        IBinaryOperation or IIsTypeOperation or IPropertyReferenceOperation => new(ValueUsage.Inspected, parent),
        IUsingOperation => new(ValueUsage.Released, parent),
        IInvocationOperation call when call.Instance == value => Called(call),
        IArgumentOperation { Parent: IInvocationOperation { TargetMethod.Name: "GuardedBy" } guarded } => new(ValueUsage.Inspected, guarded),
        _ => new(ValueUsage.Escaped, parent),
    };

    private static Destination Called(IInvocationOperation call) => call.TargetMethod.Name switch
    {
        "Dispose" or "DisposeAsync" or "DowngradeToReadLockAsync" => new(ValueUsage.Released, call),
        _ => new(Library.Declares(call.TargetMethod) ? ValueUsage.Inspected : ValueUsage.Escaped, call),
    };

    private static Destination Matched(IIsPatternOperation match)
    {
        IPatternOperation pattern = match.Pattern is INegatedPatternOperation negated ? negated.Pattern : match.Pattern;
        return pattern switch
        {
            IDeclarationPatternOperation { DeclaredSymbol: ILocalSymbol local } => new(ValueUsage.Local, match, local),
            IRecursivePatternOperation { DeclaredSymbol: ILocalSymbol local } => new(ValueUsage.Local, match, local),
            IConstantPatternOperation or ITypePatternOperation => new(ValueUsage.Inspected, match),
            IRecursivePatternOperation { PropertySubpatterns.IsEmpty: true } => new(ValueUsage.Inspected, match),
            _ => new(ValueUsage.Escaped, match),
        };
    }
}
