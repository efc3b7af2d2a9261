using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Operations;

namespace Coordination.Analyzers;

/// <summary>
/// Recognizes handles that are released when the object that returned them is disposed. For example, a leader term ends with its latch.
/// </summary>
internal static class HandleOwners
{
    /// <summary>Whether the handle that a call returns is released implicitly, by disposing the call's receiver.</summary>
    /// <returns>True if the receiver is disposed somewhere, or escapes to code that may dispose it.</returns>
    public static bool ReleasesHandle(IInvocationOperation call, ISymbol member)
    {
        // A handle obtained from another handle is meant to outlive that handle. An example is a read lock downgraded from a write lock.
        if (call.Instance is not { Type: { } type } owner || Library.IsHold(type) || !type.AllInterfaces.Any(static one => one.Name == "IAsyncDisposable"))
            return false;

        return owner switch
        {
            ILocalReferenceOperation { Local: var local } =>
                call.Root().Descendants().OfType<IVariableDeclaratorOperation>()
                    .Any(one => SymbolEqualityComparer.Default.Equals(one.Symbol, local) && one.IsUsing())
                || call.References(local).Any(static use => use.Follow().ValueUsage is ValueUsage.Released or ValueUsage.Escaped),
            IMemberReferenceOperation { Member.Name: var name } => IsDisposed(name, member.ContainingType),
            IParameterReferenceOperation { Parameter.Name: var name } => IsDisposed(name, member.ContainingType),
            _ => false,
        };
    }

    /// <summary>Whether any code in a type disposes a member or variable with the given name.</summary>
    private static bool IsDisposed(string name, INamedTypeSymbol type) => type.DeclaringSyntaxReferences
        .SelectMany(static part => part.GetSyntax().DescendantNodes())
        .OfType<IdentifierNameSyntax>()
        .Any(one => one.Identifier.ValueText == name && IsDisposed(one));

    private static bool IsDisposed(ExpressionSyntax value)
    {
        while (value.Parent is PostfixUnaryExpressionSyntax or ParenthesizedExpressionSyntax
            || (value.Parent is MemberAccessExpressionSyntax { Expression: ThisExpressionSyntax } own && own.Name == value))
        {
            value = (ExpressionSyntax)value.Parent;
        }

        return value.Parent switch
        {
            MemberAccessExpressionSyntax access => access.Expression == value && Disposes(access.Name),
            ConditionalAccessExpressionSyntax { WhenNotNull: InvocationExpressionSyntax { Expression: MemberBindingExpressionSyntax binding } } =>
                Disposes(binding.Name),
            UsingStatementSyntax => true,
            _ => false,
        };
    }

    private static bool Disposes(SimpleNameSyntax method) => method.Identifier.ValueText is "Dispose" or "DisposeAsync";
}
