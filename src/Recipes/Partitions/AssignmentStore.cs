using System.Collections.Immutable;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Writes a partitioner's assignment, and tells a refusal from a failure that a retry can overcome.</summary>
internal sealed class AssignmentStore(ICoordinationClient client, Group group, AssignmentReference reference)
{
    private const string EphemeralRefusal =
        "the session may have no more ephemeral znodes. Add instances, or raise coordination.maxEphemeralBytesPerSession";

    // A server closes the connection without a reply if a request exceeds its jute.maxbuffer.
    private const int LostRepliesAsEvidence = 3;
    private const int SmallestLimit = 1024;
    private const int ReplyOverhead = 128;

    private ReadOnlyMemory<byte> _latest;
    private (int Version, int Count) _lostReplies;

    public ZnodePath Path { get; } = PartitionAssignment.PathOf(group.Path.Parent);

    /// <summary>Whether the write itself ends the connection. Another attempt would interrupt the application's requests.</summary>
    public bool BreaksConnection => _lostReplies.Count >= LostRepliesAsEvidence;

    /// <summary>Keeps the assignment's znode in existence while it is needed.</summary>
    /// <returns>The reason for a refusal, or null.</returns>
    public async Task<string?> RetainAsync(PartitionGroupView view, bool isNeeded, CancellationToken cancellationToken)
    {
        try
        {
            await (isNeeded ? reference.AddAsync(view, cancellationToken) : reference.RemoveAsync(cancellationToken));
            return null;
        }
        catch (CoordinationException e) when (!RetryRules.IsWriteRejection(e) && ReasonFor(e) is { } reason)
        {
            return e.Code == ErrorCode.BadArguments ? EphemeralRefusal : reason;
        }
    }

    /// <summary>Corrects the assignment, unless it has changed since the view was read.</summary>
    /// <returns>The reason for a refusal, or null.</returns>
    public async Task<string?> CorrectAsync(PartitionGroupView view, PartitionSet own, CancellationToken cancellationToken)
    {
        try
        {
            // The view can have an assignment that is newer than its members, and correcting that one would undo a join.
            ImmutableDictionary<string, string> members = await ReadMembersAsync(cancellationToken);
            view = view with { Members = members, IsSettled = view.IsSettled && members.Keys.All(view.Members.ContainsKey) };
            if (view.Correction(own) is { } next)
                await WriteAsync(view, next.ToBytes(), cancellationToken);
            return null;
        }
        catch (CoordinationException e) when (ReasonFor(e) is { } reason)
        {
            // A full memory still allows locks. A full disk and a lost quorum have the same code, but reject even an empty write.
            if (RetryRules.IsWriteRejection(e) && !await PassesAsync(view, default, cancellationToken))
                throw;
            return reason;
        }
    }

    /// <summary>Checks whether the reason for a refusal is gone, without changing the assignment.</summary>
    public async Task<bool> WouldAcceptAsync(PartitionState state, CancellationToken cancellationToken)
    {
        (PartitionGroupView view, PartitionSet own) = state;
        try
        {
            // Other sets are not stored while the group hashes, so the refused data is then the best estimate of the size.
            view = view with { Members = await ReadMembersAsync(cancellationToken) };
            Dictionary<string, string> equal = view.Members.Keys.ToDictionary(static id => id, _ => own.Digest, StringComparer.Ordinal);
            ReadOnlyMemory<byte> data = view.HasUnequalSets ? _latest : PartitionAssignor.Next(PartitionAssignment.None, equal, own).ToBytes();
            if (!FitsInReply(data))
                return false;

            await reference.AddAsync(view, cancellationToken);
            return await PassesAsync(view, data, cancellationToken);
        }
        catch (CoordinationException e) when (ReasonFor(e) is not null)
        {
            return false;
        }
    }

    /// <summary>Tries once to free the assignment's bytes.</summary>
    public async Task ClearAsync(PartitionGroupView view, CancellationToken cancellationToken) =>
        await client.BeginTransaction().Set(Path, default, view.Version).TryCommitAsync(cancellationToken);

    // A reply that is too large closes the connection, and the watch would read it again and again.
    private bool FitsInReply(ReadOnlyMemory<byte> data) => data.Length + ReplyOverhead <= Math.Max(client.MaxReplySize, SmallestLimit);

    private string? ReasonFor(CoordinationException failure) => failure switch
    {
        OutcomeUnknownException when BreaksConnection =>
            Invariant($"the server closes the connection on its {_latest.Length} bytes. Raise jute.maxbuffer, and restart this instance"),
        { Code: ErrorCode.NoAuth } => $"access is denied. Grant permission to create that znode and its children, and to write it and {group.Path}",
        { Code: ErrorCode.QuotaExceeded } => QuotaRules.Refusal,
        { Code: ErrorCode.NoChildrenForEphemerals } => "an ephemeral znode is in the way. Give that znode another name",
        { Code: ErrorCode.NotReadOnly } => "the servers' memory is full. Delete data, or give them more memory",
        { Code: ErrorCode.BadArguments } =>
            Invariant($"its {_latest.Length} bytes exceed a size limit. Use shorter names, or raise MaxRequestSize, MaxReplySize and jute.maxbuffer"),
        _ => null,
    };

    private async Task<ImmutableDictionary<string, string>> ReadMembersAsync(CancellationToken cancellationToken) =>
        (await group.ReadZnodesAsync(cancellationToken)).ToImmutableDictionary(static member => member.Path.Name, PartitionMember.DigestOf, StringComparer.Ordinal);

    private async Task WriteAsync(PartitionGroupView view, ReadOnlyMemory<byte> data, CancellationToken cancellationToken)
    {
        int lost = _lostReplies.Version == view.Version ? _lostReplies.Count : 0;
        _lostReplies = default;
        _latest = data;
        if (!FitsInReply(data))
            throw new CoordinationException(ErrorCode.BadArguments, "The assignment exceeds MaxReplySize.", Path);

        // Lost replies count against the size only if a small write gets its reply between them.
        if (lost > 0)
            await PassesAsync(view, default, cancellationToken);
        try
        {
            // Unlike a plain write with a version, a transaction is not sent again by the client.
            TransactionOutcome outcome = await client.BeginTransaction()
                .Set(group.Path, view.Directory?.Data ?? default, view.Directory?.Stat.Version)
                .Set(Path, data, view.Version)
                .TryCommitAsync(cancellationToken);
            if (outcome.Error is not (ErrorCode.Ok or ErrorCode.BadVersion or ErrorCode.NoNode))
                throw new CoordinationException(outcome.Error, $"Cannot write {Path}: {outcome.Error}.", Path);
        }
        catch (OutcomeUnknownException) when (data.Length > SmallestLimit)
        {
            _lostReplies = (view.Version, lost + 1);
            throw;
        }
    }

    /// <summary>Sends the write in a transaction whose last operation always fails.</summary>
    private async Task<bool> PassesAsync(PartitionGroupView view, ReadOnlyMemory<byte> data, CancellationToken cancellationToken) =>
        await client.BeginTransaction().Set(group.Path, view.Directory?.Data ?? default).Set(Path, data).Check(Path, int.MaxValue)
            .TryCommitAsync(cancellationToken) is { FailedIndex: 2 };
}
