using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>The parents of a queue's items, locks and attempt records.</summary>
internal sealed record QueueLayout(ZnodePath Items, ZnodePath Locks, QueueKind Kind)
{
    public ZnodePath Records { get; } = AttemptRecord.DirectoryOf(Items);

    /// <summary>The value of <see cref="AttemptRecord.LockPath"/>.</summary>
    public string? CustomLocks { get; } = Locks == AttemptRecord.DefaultLocksOf(Items) ? null : AttemptRecord.Relative(Items, Locks);
}
