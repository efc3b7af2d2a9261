using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Switches a member's notes off, and standing by with them, while the servers have no room. The member then works as usual.</summary>
internal sealed class NoteAllowance(RecipeContext context, Group group)
{
    private const int ProbeBytes = 1024;

    private MemberNotes _allowed;
    private long? _refusedAt;
    private bool _hasWarned;

    /// <summary>Whether the notes can be written. A refused write of the member's znode would degrade the client, so this tries a harmless one.</summary>
    public async Task<bool> AllowsAsync(MemberNotes notes, CancellationToken stop)
    {
        if (notes.Text.Length > _allowed.Text.Length && !await HasRoomAsync(stop))
            return false;

        _allowed = notes;
        return true;
    }

    private async Task<bool> HasRoomAsync(CancellationToken stop)
    {
        if (_refusedAt is { } refusedAt && context.Time.GetElapsedTime(refusedAt) < AssignmentKeeper.ProbeInterval)
            return false;

        // The last operation always fails.
        ZnodePath probe = group.Path / "probe";
        TransactionOutcome outcome = await context.Client.BeginTransaction()
            .Create(probe, default, new() { Kind = CreateKind.Ephemeral }).Set(probe, new byte[ProbeBytes]).Check(probe, int.MaxValue)
            .TryCommitAsync(stop);
        if (outcome.FailedIndex == 2)
            return true;

        if (!_hasWarned)
            context.Logger.PartitionStandbyRefused(group.Path, outcome.Error);
        _hasWarned = true;
        _refusedAt = context.Time.GetTimestamp();
        return false;
    }
}
