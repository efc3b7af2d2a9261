using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Coordination.Client;

namespace Coordination.Recipes.Tests;

/// <summary>A decorator that forwards every member of <see cref="ICoordinationClient"/>.</summary>
[SuppressMessage("Performance", "CA1852:Seal internal types", Justification = "DispatchProxy derives from this class.")]
[SuppressMessage("Design", "MA0053:Make class sealed", Justification = "DispatchProxy derives from this class.")]
internal class ForwardingClient : DispatchProxy
{
    private ICoordinationClient _inner = null!;

    public static ICoordinationClient Wrap(ICoordinationClient inner)
    {
        ICoordinationClient proxy = Create<ICoordinationClient, ForwardingClient>();
        ((ForwardingClient)proxy)._inner = inner;
        return proxy;
    }

    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) =>
        targetMethod!.Invoke(_inner, BindingFlags.DoNotWrapExceptions, binder: null, args, culture: null);
}
