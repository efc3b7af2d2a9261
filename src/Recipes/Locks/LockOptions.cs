using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Provides options for the locks of a client.</summary>
public sealed class LockOptions
{
    /// <summary>Gets or sets the parent path of locks that are created by name. The default is <c>/locks</c>.</summary>
    public string BasePath { get; set; } = "/locks";

    /// <summary>
    /// Gets or sets the owner description that is stored in lock znodes for diagnostics. The default is the host name and process ID.
    /// </summary>
    public string? Identity { get; set; }

    /// <summary>
    /// Gets or sets how long a lock is considered held while the client is disconnected. The default is <see cref="HoldPolicy.Deadline"/>.
    /// </summary>
    public HoldPolicy Policy { get; set; }

    /// <summary>
    /// Gets or sets how lock znodes are named. The default is <see cref="ContenderNaming.Curator"/>. Semaphores, job leases and partitions
    /// ignore this setting.
    /// </summary>
    public ContenderNaming Naming { get; set; }

    /// <summary>
    /// Whether the lock is part of another recipe. Such a lock has few parents, so the client lets the server delete them when empty.
    /// </summary>
    private bool IsPart { get; init; }

    /// <summary>
    /// Returns the options for a lock inside another recipe. It always uses Curator's naming, because no other clients lock its path and
    /// not every naming can guard a transaction.
    /// </summary>
    internal LockOptions AsPart() => new() { Identity = Identity, Policy = Policy, IsPart = true };

    /// <summary>Returns the path under which the client deletes the empty parents that it created for a lock.</summary>
    /// <param name="path">The path of the lock.</param>
    /// <returns>The base path if the lock is in it. For other locks, the first level of the path serves as the base.</returns>
    internal ZnodePath? TemporaryParentsOf(ZnodePath path)
    {
        if (IsPart)
            return default;

        if (ZnodePath.Violation(BasePath) is null)
        {
            ZnodePath basePath = BasePath;
            if (path.IsAtOrBelow(basePath))
                return basePath;

            // This lock's znode is an ancestor of the base path, so it must stay too.
            if (basePath.IsAtOrBelow(path))
                return path;
        }

        int slash = path.Value.IndexOf('/', 1);
        return slash < 0 ? ZnodePath.Root : new ZnodePath(path.Value[..slash]);
    }

    /// <summary>Returns the identity that a contender stores in its znode.</summary>
    internal ContenderIdentity ToIdentity(RecipeContext context) => new(Identity ?? context.LockIdentity);
}
