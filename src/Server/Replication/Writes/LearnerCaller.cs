using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Watches;

namespace Coordination.Server.Replication;

/// <summary>The client behind a forwarded request, with the identities that the learner has authenticated.</summary>
internal sealed class LearnerCaller(long session, Identities identities) : ICaller
{
    /// <inheritdoc/>
    public long SessionId { get; } = session;

    /// <inheritdoc/>
    public Identities Identities { get; } = identities;

    /// <inheritdoc/>
    public ErrorCode OwnershipError { get; set; }

    /// <summary>Always throws, because watches are set on the client's own server and not through a forwarded request.</summary>
    Watcher ICaller.Watcher => throw new InvalidOperationException("A forwarded request cannot set a watch.");

    long ICaller.MaxReplyBytes => 0;
}

/// <summary>
/// The leader's cache of the auth identities of one learner's clients, which avoids decoding them for every forwarded request. An entry is
/// removed when its session ends. Identities that exceed <see cref="Identities.MaxBytes"/> are not cached.
/// </summary>
internal sealed class LearnerRelay
{
    private const int EntryBytes = 100;
    private const int MaxAddedBytes = 1 << 20;

    private readonly Dictionary<long, (byte[] Raw, LearnerCaller Caller)> _callers = [];
    private int _addedBytes;

    public int Count => _callers.Count;

    /// <summary>Returns the caller of a forwarded request.</summary>
    /// <param name="isKept">Whether to cache the caller. Pass true only if the leader will be notified when the session ends.</param>
    /// <exception cref="JuteFormatException">The serialized identities are malformed.</exception>
    public LearnerCaller CallerOf(long session, ReadOnlySpan<byte> identities, AccessRules rules, bool isKept)
    {
        if (_callers.TryGetValue(session, out (byte[] Raw, LearnerCaller Caller) known) && identities.SequenceEqual(known.Raw))
            return known.Caller;

        var caller = new LearnerCaller(session, Identities.Forwarded(rules, QuorumPacketView.ReadAuthInfo(identities)));
        if (!isKept || identities.Length > Identities.MaxBytes)
            return caller;

        // Sessions outlive their connections, so the learner's limits do not bound this cache. Active callers are simply decoded again.
        if (_addedBytes > MaxAddedBytes)
        {
            _callers.Clear();
            _addedBytes = 0;
        }

        _addedBytes += EntryBytes + identities.Length;
        _callers[session] = (identities.ToArray(), caller);
        return caller;
    }

    public void Forget(long session) => _callers.Remove(session);
}
