using Microsoft.CodeAnalysis;

namespace Coordination.Analyzers;

/// <summary>How a value is used.</summary>
internal enum Fate
{
    /// <summary>The value is discarded.</summary>
    Dropped,

    /// <summary>The value is only inspected.</summary>
    Asked,

    /// <summary>The value is disposed.</summary>
    Released,

    /// <summary>The value is stored in a local variable.</summary>
    Local,

    /// <summary>The value escapes: it is returned, passed on, stored, or used in a way that the analyzer does not recognize.</summary>
    Kept,
}

/// <summary>The final use of a value.</summary>
internal readonly struct Destination(Fate fate, IOperation at, ILocalSymbol? local = null)
{
    public Fate Fate { get; } = fate;

    public IOperation At { get; } = at;

    public ILocalSymbol? Local { get; } = local;
}
