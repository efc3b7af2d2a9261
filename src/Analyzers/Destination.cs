using Microsoft.CodeAnalysis;

namespace Coordination.Analyzers;

/// <summary>How a value is used.</summary>
internal enum ValueUsage
{
    /// <summary>The value is discarded.</summary>
    Dropped,

    /// <summary>The value is only inspected.</summary>
    Inspected,

    /// <summary>The value is disposed.</summary>
    Released,

    /// <summary>The value is stored in a local variable.</summary>
    Local,

    /// <summary>The value escapes: it is returned, passed on, stored, or used in a way that the analyzer does not recognize.</summary>
    Escaped,
}

/// <summary>The final use of a value.</summary>
internal readonly struct Destination(ValueUsage usage, IOperation at, ILocalSymbol? local = null)
{
    public ValueUsage ValueUsage { get; } = usage;

    public IOperation At { get; } = at;

    public ILocalSymbol? Local { get; } = local;
}
