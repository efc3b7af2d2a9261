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
    private readonly Dictionary<long, (byte[] Raw, LearnerCaller Caller)> _callers = [];

    public int Count => _callers.Count;

    /// <summary>Returns the caller of a forwarded request.</summary>
    /// <param name="isKept">Whether to cache the caller. Pass true only if the leader will be notified when the session ends.</param>
    /// <exception cref="JuteFormatException">The serialized identities are malformed.</exception>
    public LearnerCaller CallerOf(long session, ReadOnlySpan<byte> identities, AccessRules rules, bool isKept)
    {
        if (_callers.TryGetValue(session, out (byte[] Raw, LearnerCaller Caller) known) && identities.SequenceEqual(known.Raw))
            return known.Caller;

        var caller = new LearnerCaller(session, Identities.Forwarded(rules, QuorumPacketView.ReadAuthInfo(identities)));
        if (isKept && identities.Length <= Identities.MaxBytes)
            _callers[session] = (identities.ToArray(), caller);
        return caller;
    }

    public void Forget(long session) => _callers.Remove(session);
}
