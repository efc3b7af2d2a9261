using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>What a provider reads, and how it follows changes.</summary>
/// <param name="Subtrees">The subtrees to read. A later one overrides an earlier one.</param>
internal sealed record SourceSettings(
    ZnodePath Root, ZnodePath[] Subtrees, ConfigurationLayout Layout, bool ReloadOnChange, TimeSpan ReloadDelay, TimeProvider Time, Func<string, bool>? IsSecret);

/// <summary>How a provider reaches its values, and where it keeps them.</summary>
internal record SourceAccess
{
    /// <summary>A client that the provider shares and does not dispose, or null if it creates its own.</summary>
    public ICoordinationClient? Client { get; init; }

    public (string Path, string Owner)? Fallback { get; init; }

    /// <summary>Whether the provider may write its fallback file, and anything to the servers.</summary>
    public bool MayWrite { get; init; }

    /// <summary>Whether the server starts empty and discards its data, so that a missing root is not validated.</summary>
    public bool HasTemporaryServer { get; init; }
}
