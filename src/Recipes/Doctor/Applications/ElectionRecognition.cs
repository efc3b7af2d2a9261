using Coordination.Protocol;
using Coordination.Recipes.Inspection;

namespace Coordination.Recipes.Doctor;

/// <summary>Tells elections from locks. A selector has the znodes of a mutex, so only its path shows that it is an election.</summary>
/// <param name="parents">The paths at or under which a mutex is an election, relative to any chroot.</param>
internal sealed class ElectionRecognition(ZnodePath[] parents)
{
    public const string DefaultPath = "/leaders";

    public static ElectionRecognition Default { get; } = new([DefaultPath]);

    public bool IsElection(LockDescription queue) => queue.Kind == RecipeKind.Election
        || (queue.Kind == RecipeKind.Mutex && Array.Exists(parents, parent => IsUnderInAnyChroot(queue.Path, parent)));

    /// <summary>Takes any ancestor for a chroot, except under <c>locks</c>, where the segments are part of a lock's name.</summary>
    private static bool IsUnderInAnyChroot(ZnodePath path, ZnodePath parent)
    {
        int start = $"{path}/".IndexOf(parent.IsRoot ? "/" : $"{parent}/", StringComparison.Ordinal);
        return start >= 0 && !path.Value.AsSpan(0, start + 1).Contains("/locks/", StringComparison.Ordinal);
    }
}
