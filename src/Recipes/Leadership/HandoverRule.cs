namespace Coordination.Recipes;

/// <summary>
/// Decides whether a handover request is safe. The request writes the leader's znode. Curator's <c>LeaderLatch</c> stops watching the
/// participant before it when that znode is written, and then misses its turn. Every candidate counts, because those before it can leave.
/// </summary>
internal static class HandoverRule
{
    /// <summary>Returns why the request must not be sent, or null if it is safe. The caller adds what to do instead.</summary>
    public static string? Refusal<T>(IEnumerable<T> candidates, Func<T, string> znodeName, Func<T, string> describe)
        where T : class =>
        candidates.FirstOrDefault(candidate => ContenderName.MayBeCurator(znodeName(candidate))) is { } unknown
            ? $"The candidate {describe(unknown)} uses another library. If it is Curator's LeaderLatch, the request "
                + "can leave the election without a working leader. Nothing was changed."
            : null;
}
