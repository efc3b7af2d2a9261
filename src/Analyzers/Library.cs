using Microsoft.CodeAnalysis;

namespace Coordination.Analyzers;

/// <summary>Identifies the types and members that belong to the client and the recipes.</summary>
internal static class Library
{
    private static readonly string[] HoldTypes = ["IFenced", "IDistributedSemaphoreHandle", "IDistributedSemaphoreLeases", "IDistributedCompositeLockHandle"];

    public static bool IsUsedBy(Compilation compilation) => compilation.GetTypeByMetadataName("Coordination.Client.IFenced") is not null;

    /// <summary>Whether a symbol is declared by the client or the recipes.</summary>
    public static bool Declares(ISymbol? symbol) =>
        symbol?.ContainingAssembly?.Name is "Coordination.Client" or "Coordination.Recipes";

    /// <summary>Whether a method acquires a handle: it returns a task for a handle that the caller must dispose.</summary>
    public static bool Acquires(IMethodSymbol method) =>
        Declares(method) && method.ReturnType is INamedTypeSymbol { Arity: 1 } type && IsTask(type) && IsHold(type.TypeArguments[0]);

    public static bool IsTask(ITypeSymbol? type) =>
        type is { Name: "Task" or "ValueTask", ContainingNamespace: { Name: "Tasks", ContainingNamespace.Name: "Threading" } };

    /// <summary>Whether a type is a handle that its owner must dispose.</summary>
    public static bool IsHold(ITypeSymbol type) =>
        type.AllInterfaces.Any(static one => one.Name == "IAsyncDisposable")
        && type.AllInterfaces.Concat([type]).Any(static one => Declares(one) && HoldTypes.Contains(one.Name));
}
