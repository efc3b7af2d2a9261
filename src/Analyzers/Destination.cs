using Microsoft.CodeAnalysis;

namespace Coordination.Analyzers;

internal enum ValueUsage
{
    Dropped,

    Inspected,

    /// <summary>The value is disposed.</summary>
    Released,

    Local,

    /// <summary>The value escapes: it is returned, passed on, stored, or used in a way that the analyzer does not recognize.</summary>
    Escaped,
}

/// <summary>Where a value ends up: how it is finally used, and by which operation.</summary>
internal readonly struct Destination(ValueUsage usage, IOperation at, ILocalSymbol? local = null)
{
    public ValueUsage ValueUsage { get; } = usage;

    public IOperation At { get; } = at;

    public ILocalSymbol? Local { get; } = local;
}
