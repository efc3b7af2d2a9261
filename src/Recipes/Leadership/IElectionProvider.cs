using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Creates election participants by name under the base path passed to <c>AddElections</c>. Names are encoded as described for
/// <see cref="IDistributedLockProvider"/>.
/// </summary>
public interface IElectionProvider
{
    /// <summary>Creates an election participant. All participants with the same name and layout take part in the same election.</summary>
    /// <param name="name">The name, relative to the base path. Use <c>/</c> to separate path segments.</param>
    /// <param name="options">
    /// The participant ID, layout, maximum term and hold policy, or <see langword="null"/> to use the defaults.
    /// </param>
    /// <returns>The latch, which the caller must dispose. It joins the election when you first wait for leadership.</returns>
    /// <exception cref="ArgumentException"><see cref="ElectionOptions.MaximumTerm"/> is not positive or exceeds 49 days.</exception>
    ILeaderLatch CreateLeaderLatch(string name, LeaderLatchOptions? options = null);
}

internal sealed class ElectionProvider(RecipeContext context, ZnodePath basePath) : IElectionProvider
{
    public ILeaderLatch CreateLeaderLatch(string name, LeaderLatchOptions? options = null) =>
        new LeaderLatch(context, context.Names.ToLockPath(basePath, name, "the client's CreateLeaderLatch"), options ?? new LeaderLatchOptions());
}
