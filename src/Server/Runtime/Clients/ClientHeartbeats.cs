using Coordination.Protocol;
using Coordination.Server.Consensus.Liveness;
using Coordination.Server.Replication;

namespace Coordination.Server.Runtime.Clients;

/// <summary>
/// Tells clients whether this member can serve them. It sends <see cref="MemberHeartbeats"/> to clients whose requests wait, and answers
/// each <see cref="ServingProbe"/>. Idle connections cost nothing.
/// </summary>
/// <param name="timeout">The heartbeat timeout in milliseconds, or 0 for no heartbeats.</param>
internal sealed class ClientHeartbeats(Replica replica, TrafficTimer timer, int timeout)
{
    private readonly HashSet<ConnectedClient> _waiting = [];

    /// <summary>The clients that were told that this member has no contact with a quorum.</summary>
    private readonly HashSet<ConnectedClient> _warned = [];
    private long _dueAt;
    private long _contactAt;

    public byte ProbeAnswer => IsInContact && replica.ServesClients ? ServingProbe.Serving : ServingProbe.NotServing;

    private bool IsInContact => replica.Ensemble?.IsInContact ?? true;

    public void BeginIteration()
    {
        if (IsInContact)
            _contactAt = timer.Now;
    }

    /// <summary>Reports a regained contact at once, because clients would otherwise leave for a member that serves already.</summary>
    public void EndInputs()
    {
        if (_warned.Count == 0 || !IsInContact)
            return;

        foreach (ConnectedClient client in _warned.Where(static client => !client.IsClosing))
            Send(client);
        _warned.Clear();
    }

    /// <summary>Call this after reading from a client.</summary>
    public void Observe(ConnectedClient client)
    {
        // A local session ends when its client moves to another member, so that client gets no reason to leave early.
        if (timeout == 0 || client is not { IsClosing: false, Link: { WantsHeartbeats: true, Session.IsLocal: false } })
            return;

        bool needsWarning = !IsInContact && !_warned.Contains(client);
        if (!client.Link.KnowsHeartbeatTimeout || needsWarning)
            Send(client);
        if (IsWaiting(client) && _waiting.Add(client) && _waiting.Count == 1)
            timer.CheckBy(_dueAt = timer.Now + Heartbeats.IntervalOf(timeout));
    }

    public void SendDue()
    {
        if (timer.Now >= _dueAt)
        {
            _dueAt = timer.Now + Heartbeats.IntervalOf(timeout);
            _warned.RemoveWhere(static client => client.IsClosing);
            _waiting.RemoveWhere(client => !IsWaiting(client));
            foreach (ConnectedClient client in _waiting)
            {
                if (client.Unread == 0)
                    Send(client);
            }
        }

        if (_waiting.Count > 0)
            timer.CheckBy(_dueAt);
    }

    /// <summary>A client that knows of a lost contact waits to learn that it is back.</summary>
    private bool IsWaiting(ConnectedClient client) => !client.IsClosing && (HasOpenRequest(client) || _warned.Contains(client));

    /// <summary>Whether a request is unanswered, may be unread, or has arrived only in part.</summary>
    private static bool HasOpenRequest(ConnectedClient client) => client.Link.Outstanding > 0 || client.IsStalled || client.Connection.HasInput;

    private void Send(ConnectedClient client)
    {
        ClientLink link = client.Link;
        link.KnowsHeartbeatTimeout = true;
        if (!IsInContact)
            _warned.Add(client);
        int mark = link.Output.BeginFrame();
        var writer = new JuteWriter(link.Output);
        new ReplyHeader(MemberHeartbeats.Xid, -1, ErrorCode.Ok).Write(ref writer);
        writer.WriteInt32(timeout);
        writer.WriteInt32(IsInContact ? 0 : (int)Math.Clamp(timer.Now - _contactAt, 1, int.MaxValue));
        writer.Flush();
        link.Output.EndFrame(mark);
        replica.Outbox.MarkDirty(link);
    }
}
