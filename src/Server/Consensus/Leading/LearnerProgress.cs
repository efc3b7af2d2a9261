using System.Diagnostics.CodeAnalysis;
using Coordination.Protocol;

namespace Coordination.Server.Consensus.Leading;

/// <summary>A learner's stages as its leader sees them, in order.</summary>
internal enum LearnerStage
{
    /// <summary>The learner has connected, but no leader or observer master has admitted it yet.</summary>
    Connected,

    /// <summary>The learner waits for the leader to choose and save the new epoch.</summary>
    AwaitingEpoch,

    /// <summary>LEADERINFO is sent, and ACKEPOCH is expected.</summary>
    AwaitingPromise,

    /// <summary>The learner has sent ACKEPOCH and waits for synchronization to start.</summary>
    AwaitingPlan,

    /// <summary>
    /// The server is searching its log files, or streaming log entries or a snapshot to the learner. Consensus must not write to the link.
    /// </summary>
    Transferring,

    /// <summary>NEWLEADER is sent, and the learner receives the broadcast.</summary>
    AwaitingHistoryAck,

    /// <summary>The learner has acknowledged NEWLEADER.</summary>
    Synchronized,

    /// <summary>UPTODATE is sent, and the learner may serve.</summary>
    Active,
}

/// <summary>What a leader or an observer master knows about one learner.</summary>
internal sealed class LearnerProgress(PeerLink link, long now)
{
    private readonly Queue<long> _rounds = new();
    private readonly Queue<byte[]> _held = new();

    // _revalidations holds the session ids of revalidation requests that must be answered in order, oldest first. _early holds the
    // responses that are ready, but must wait until the earlier requests are answered.
    private readonly Queue<long> _revalidations = new();
    private readonly Dictionary<long, Queue<RevalidateResponse>> _early = [];

    public PeerLink Link { get; } = link;

    public LearnerStage Stage { get; set; }

    /// <summary>When the learner's last packet arrived. For an active learner, part of a packet counts too.</summary>
    public long LastReceivedAt { get; set; } = now;

    /// <summary>
    /// When UPTODATE was sent. The heartbeat timeout starts no earlier, because until then the learner was waiting for a quorum.
    /// </summary>
    public long ActiveSince { get; set; }

    /// <summary>Whether the learner connected as an observer, which receives only committed entries and acknowledges none.</summary>
    public bool IsObserver { get; init; }

    /// <summary>Whether the learner runs this product (Coordination) rather than Apache ZooKeeper.</summary>
    public bool IsOwn => SharedVersion >= LearnerInfo.OwnVersion;

    /// <summary>The highest protocol version that both sides support.</summary>
    public int SharedVersion { get; init; }

    /// <summary>The accepted epoch that the learner reported on connecting.</summary>
    public int AcceptedEpoch { get; init; }

    /// <summary>The configuration version that the learner reported on connecting, if any.</summary>
    public long? ConfigurationVersion { get; init; }

    /// <summary>The last zxid that the learner reported in ACKEPOCH.</summary>
    public Zxid Last { get; set; }

    /// <summary>The last entry sent before NEWLEADER. The acknowledgement of NEWLEADER covers it.</summary>
    public Zxid SentTo { get; set; }

    /// <summary>The last zxid acknowledged on this link.</summary>
    public Zxid Acknowledged { get; set; }

    public EntryTimer Timer { get; } = new();

    /// <summary>The number of the learner's unanswered <c>sync</c> requests.</summary>
    public int WaitingSyncs { get; set; }

    /// <summary>The total size of the requests that are held back until the learner's <c>sync</c> request is answered.</summary>
    public long HeldBytes { get; private set; }

    /// <summary>The size of the learner's unsent output and queued requests.</summary>
    public long WaitingBytes => Link.Output.Length + (long)Link.Unsent + HeldBytes;

    /// <summary>Whether the learner has reported that its disk is nearly full.</summary>
    public bool HasFullDisk { get; set; }

    /// <summary>Whether the learner was last instructed to reject writes.</summary>
    public bool RejectsWrites { get; set; }

    /// <summary>Whether the learner receives proposals and commits as they happen.</summary>
    public bool IsLive => Stage >= LearnerStage.AwaitingHistoryAck;

    private bool MustQueue => !IsOwn && WaitingSyncs > 0;

    /// <summary>Queues a serialized request, if the learner is an Apache server with a pending <c>sync</c>.</summary>
    /// <returns>False if the request can be handled now.</returns>
    public bool TryHold(ReadOnlySpan<byte> request, ReadOnlySpan<byte> identities)
    {
        if (!MustQueue)
            return false;

        using var bytes = new FrameBuffer(QuorumPacket.MinimumSize + request.Length + identities.Length);
        var writer = new JuteWriter(bytes);
        QuorumPacketWriter.WriteRequest(ref writer, request, identities);
        Hold(bytes, ref writer);
        return true;
    }

    /// <summary>Queues a revalidation, if the learner is an Apache server with a pending <c>sync</c>.</summary>
    public bool TryHold(RevalidateRequest revalidation)
    {
        if (!MustQueue)
            return false;

        using var bytes = new FrameBuffer(QuorumPacket.MinimumSize + RevalidateRequest.Size);
        var writer = new JuteWriter(bytes);
        QuorumPacketWriter.WriteRevalidate(ref writer, revalidation);
        Hold(bytes, ref writer);
        return true;
    }

    public bool TryTakeHeld([NotNullWhen(true)] out byte[]? request)
    {
        if (!_held.TryDequeue(out request))
            return false;

        HeldBytes -= request.Length;
        return true;
    }

    /// <summary>
    /// Records a revalidation that must be answered in order. An Apache observer master discards a response that arrives out of order, and
    /// then waits for it forever, discarding all later responses too.
    /// </summary>
    public void ExpectOrderedResponse(long session) => _revalidations.Enqueue(session);

    /// <summary>Writes the answer to a revalidation, or keeps it until the earlier ones are answered.</summary>
    public void Respond(ref JuteWriter writer, RevalidateResponse response)
    {
        if (_revalidations.Count == 0)
        {
            QuorumPacketWriter.WriteRevalidated(ref writer, response);
            return;
        }

        if (!_early.TryGetValue(response.SessionId, out Queue<RevalidateResponse>? responses))
            _early.Add(response.SessionId, responses = new Queue<RevalidateResponse>());
        responses.Enqueue(response);
        while (_revalidations.TryPeek(out long oldest) && _early.TryGetValue(oldest, out responses))
        {
            _revalidations.Dequeue();
            QuorumPacketWriter.WriteRevalidated(ref writer, responses.Dequeue());
            if (responses.Count == 0)
                _early.Remove(oldest);
        }
    }

    public void Pinged(long round) => _rounds.Enqueue(round);

    /// <summary>Matches a ping reply to the oldest unanswered ping.</summary>
    /// <returns>The round number of that ping, or null if no ping is unanswered.</returns>
    public long? Answered() => _rounds.TryDequeue(out long round) ? round : null;

    private void Hold(FrameBuffer bytes, ref JuteWriter writer)
    {
        writer.Flush();
        HeldBytes += bytes.Length;
        _held.Enqueue(ByteArrays.Copy(bytes.WrittenSpan));
    }
}
