using System.Buffers.Binary;
using Coordination.Server.Diagnostics;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Backup;
using Coordination.Server.Sessions;
using Coordination.Server.Statistics;

namespace Coordination.Server.Runtime.Clients;

/// <summary>
/// Rejects clients while new sessions are blocked after a restore, when handshakes arrive too fast, when the disk has no space for new
/// sessions, or when too many large requests are in flight. Limits that only make a client wait are in <see cref="Backpressure"/>.
/// </summary>
internal sealed class AdmissionControl(Replica replica, ReplicaLoopDependencies dependencies)
{
    /// <summary>In a handshake, the session id follows the protocol version, the last zxid and the timeout.</summary>
    private const int SessionIdOffset = sizeof(int) + sizeof(long) + sizeof(int);

    private readonly TrafficLimits _limits = dependencies.Limits;
    private readonly ServerLog _log = dependencies.Log;
    private readonly ServerMetrics _metrics = dependencies.Metrics;
    private readonly RestoreStatus _restore = dependencies.Restore;
    private readonly ConnectionThrottle _throttle =
        new(dependencies.Limits.Throttle, dependencies.NextRandom, now: 0, dependencies.Limits.OpensLocalSessions);

    private Summary _tokenDeficit;
    private long _largeBytes;

    /// <summary>The current probability that the throttle rejects a handshake.</summary>
    public double DropProbability => _throttle.DropProbability;

    /// <summary>How far the throttle's token bucket was below full, sampled at each admitted handshake.</summary>
    public Summary TokenDeficit => _tokenDeficit;

    /// <summary>The session that a handshake resumes, or 0 for a new one.</summary>
    public static long SessionIdOf(ReadOnlySpan<byte> handshake) =>
        handshake.Length < SessionIdOffset + sizeof(long) ? 0 : BinaryPrimitives.ReadInt64BigEndian(handshake[SessionIdOffset..]);

    /// <summary>Whether the frame may go to the replica. If not, the reason has been logged and the caller must close the connection.</summary>
    public bool Admit(ConnectedClient client, ReadOnlySpan<byte> frame, long now)
    {
        if (!client.SentHandshake && !AdmitHandshake(client, frame, now))
            return false;
        if (!IsLarge(frame.Length) || _largeBytes + frame.Length <= _limits.MaxLargeBytes)
            return true;

        _metrics.LargeRequestRejected();
        _log.LargeRequestRejected(client.Connection.RemoteAddress, frame.Length, _limits.MaxLargeBytes);
        return false;
    }

    /// <summary>Adds a large request to the total in flight, unless the replica has already answered it.</summary>
    public void Track(ConnectedClient client, int length)
    {
        if (!IsLarge(length) || client.Link.Outstanding == 0)
            return;

        client.LargeBytes += length;
        _largeBytes += length;
    }

    /// <summary>Subtracts the client's answered large requests from the total in flight.</summary>
    /// <param name="inFlight">The bytes of all the client's unanswered requests.</param>
    public void Release(ConnectedClient client, long inFlight)
    {
        long held = Math.Min(client.LargeBytes, inFlight);
        _largeBytes -= client.LargeBytes - held;
        client.LargeBytes = held;
    }

    private bool IsLarge(int length) => _limits.LargeRequest >= 0 && length > _limits.LargeRequest;

    private bool AdmitHandshake(ConnectedClient client, ReadOnlySpan<byte> frame, long now)
    {
        long sessionId = SessionIdOf(frame);
        bool isNew = sessionId == 0;
        if (_restore.IsRestoring || (isNew && RestoreHold.Find(replica.State.Sessions) is not null))
        {
            _log.Runtime.SessionHeld(client.Connection.RemoteAddress, replica.HoldRemaining ?? TimeSpan.Zero);
        }
        else if (isNew && !replica.HasSpaceForSessions && !_limits.OpensLocalSessions)
        {
            _log.NoSpaceForSession(client.Connection.RemoteAddress);
        }
        else if (replica.State.Sessions.TryGet(sessionId, out Session? session) && now < session.RejectedUntil)
        {
            _log.Memory.ReconnectRejected(sessionId, client.Connection.RemoteAddress);
        }
        else if (!_throttle.Admits(isNew, now))
        {
            _log.SessionThrottled(client.Connection.RemoteAddress);
        }
        else
        {
            _tokenDeficit.Add(_throttle.Deficit);
            return true;
        }

        _metrics.ConnectionRefused();
        return false;
    }
}
