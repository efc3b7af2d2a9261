using Coordination.Protocol;
using Coordination.Server.Consensus;
using Microsoft.Extensions.Logging;

namespace Coordination.Server.Diagnostics;

/// <content>Log messages about the other servers of an ensemble: events 700 to 799.</content>
internal sealed partial class ServerLog
{
    /// <summary>
    /// How many slow-learner warnings are logged per throttle interval. That is enough for one per member, but stops a flood from arbitrary
    /// hosts that connect as observers.
    /// </summary>
    private const int SlowLearnersPerInterval = 10;

    [LoggerMessage(700, LogLevel.Information, "{Kind} (server {Sid}): {Detail}")]
    private static partial void LogPeerTrace(ILogger logger, PeerTraceKind kind, long sid, string detail);

    [LoggerMessage(701, LogLevel.Warning, "{Kind} (server {Sid}): {Detail}")]
    private static partial void LogPeerWarning(ILogger logger, PeerTraceKind kind, long sid, string detail);

    [LoggerMessage(820, LogLevel.Warning,
        "Rejected a large write: {Detail}. Apache ignores jute.maxbuffer in zoo.cfg. To allow such writes, start every member with "
        + "-Djute.maxbuffer")]
    private static partial void LogWriteTooLargeForApache(ILogger logger, string detail);

    [LoggerMessage(702, LogLevel.Warning,
        "Disconnected {Peer}: it uses {Protocol} on the quorum port, which is off on this server. Give {Key} the same value on all members")]
    private static partial void LogPeerSpeaks(ILogger logger, string peer, string protocol, string key);

    [LoggerMessage(703, LogLevel.Warning, "Disconnected {Peer}: {Reason}")]
    private static partial void LogPeerCut(ILogger logger, string peer, string reason);

    [LoggerMessage(704, LogLevel.Warning, "Cannot connect to the leader (server {Sid}): {Reason}")]
    private static partial void LogLeaderUnreachable(ILogger logger, long sid, string reason);

    [LoggerMessage(705, LogLevel.Warning, "Cannot read the transactions that a learner needs from the log: {Reason}")]
    private static partial void LogHistoryUnreadable(ILogger logger, string reason);

    [LoggerMessage(706, LogLevel.Debug, "Cannot connect to the election port of server {Sid}: {Reason}")]
    private static partial void LogElectionUnreachable(ILogger logger, long sid, string reason);

    [LoggerMessage(707, LogLevel.Warning, "Closed the election connection from {Remote}: {Reason}")]
    private static partial void LogElectionRefused(ILogger logger, string remote, string reason);

    [LoggerMessage(708, LogLevel.Information,
        "This server is {Own}, one of {Count} members (accepted epoch {Accepted}, current epoch {Current})")]
    private static partial void LogMember(ILogger logger, string own, int count, int accepted, int current);

    [LoggerMessage(710, LogLevel.Information, "Client service: {What}")]
    private static partial void LogService(ILogger logger, string what);

    [LoggerMessage(709, LogLevel.Information, "Transferred leadership to server {Sid}")]
    private static partial void LogHandedOver(ILogger logger, long sid);

    [LoggerMessage(712, LogLevel.Error,
        "Cannot listen on this server's new address in the member list ({Own}): {Reason}. The server tries again at its next start")]
    private static partial void LogNotListening(ILogger logger, string own, string reason);

    [LoggerMessage(719, LogLevel.Information,
        "The ensemble has one voter, so it cannot tolerate a server failure. Keep backups on another machine, or add two voters")]
    private static partial void LogOneVoter(ILogger logger);

    [LoggerMessage(720, LogLevel.Warning,
        "Lost the leader (server {Sid}): {Reason}. Starting an election; requests wait until it ends. If you did not stop that server, "
        + "check its log and the network")]
    private static partial void LogLeaderLost(ILogger logger, long sid, string reason);

    [LoggerMessage(721, LogLevel.Warning,
        "This leader has lost its quorum: {Reason}. It accepts no more writes and starts an election. Check that those servers are "
        + "running and can reach this server's quorum port")]
    private static partial void LogQuorumLost(ILogger logger, string reason);

    [LoggerMessage(722, LogLevel.Warning,
        "Cannot reach a quorum: {Reason}. This server accepts no writes until it finds a leader. Check that those servers are running, "
        + "and that their election ports are reachable")]
    private static partial void LogNoQuorum(ILogger logger, string reason);

    [LoggerMessage(723, LogLevel.Warning, "This server won the election but cannot lead: {Reason}. Starting another election")]
    private static partial void LogCannotLead(ILogger logger, string reason);

    [LoggerMessage(724, LogLevel.Warning,
        "Cannot follow the leader (server {Sid}): {Reason}. Retrying, with pauses of up to a second. Check that the leader's quorum port "
        + "is reachable, and look in its log for the reason")]
    private static partial void LogCannotFollow(ILogger logger, long sid, string reason);

    [LoggerMessage(725, LogLevel.Warning,
        "Server {Sid} is not catching up: it receives {Sent} bytes per second, and writes add {Written}. It cannot join until it is "
        + "faster than the writers. Check its disk and its network link, or reduce the writes")]
    private static partial void LogNotCatchingUp(ILogger logger, long sid, long sent, long written);

    [LoggerMessage(726, LogLevel.Warning,
        "Disconnected server {Sid}, which is too slow: {Reason}. If this repeats, check its log, its disk and its network link")]
    private static partial void LogTooSlow(ILogger logger, long sid, string reason);

    public IntegrityLog Integrity { get; } = new(logger);

    public void LeadershipTransferred(long sid) => LogHandedOver(logger, sid);

    public void NotListening(QuorumMember own, string reason) => LogNotListening(logger, Invariant($"server.{own.Id}={own}"), reason);

    public void Member(QuorumMember own, QuorumConfiguration members, int accepted, int current) =>
        LogMember(logger, Invariant($"server.{own.Id}={own}"), members.Members.Count, accepted, current);

    public void OneVoter() => LogOneVoter(logger);

    public void ElectionUnreachable(long sid, string reason) => LogElectionUnreachable(logger, sid, reason);

    public void ElectionRefused(string remote, string reason)
    {
        if (_throttle.ShouldLog(nameof(ElectionRefused)))
            LogElectionRefused(logger, remote, reason);
    }

    public void Trace(List<PeerTrace> events)
    {
        foreach (PeerTrace trace in events)
        {
            if (Integrity.TryTrace(trace) || SlowDiskLog.TryTrace(logger, trace) || TryTraceEvent(trace))
                continue;
            if (trace.Kind is PeerTraceKind.Violation or PeerTraceKind.ImplausibleEpoch or PeerTraceKind.SteppedDown or PeerTraceKind.VoteRefused
                or PeerTraceKind.HandOverFailed)
                LogPeerWarning(logger, trace.Kind, trace.Sid, trace.Detail);
            else
                LogPeerTrace(logger, trace.Kind, trace.Sid, trace.Detail);
        }
    }

    public void PeerProtocolMismatch(string peer, string protocol, string key)
    {
        if (_throttle.ShouldLog(nameof(PeerProtocolMismatch)))
            LogPeerSpeaks(logger, peer, protocol, key);
    }

    public void PeerDisconnected(string peer, string reason)
    {
        if (_throttle.ShouldLog(nameof(PeerDisconnected)))
            LogPeerCut(logger, peer, reason);
    }

    public void LeaderUnreachable(long sid, string reason) => LogLeaderUnreachable(logger, sid, reason);

    public void HistoryUnreadable(string reason) => LogHistoryUnreadable(logger, reason);

    public void NotCatchingUp(long sid, long sent, long written)
    {
        if (_throttle.ShouldLog(nameof(NotCatchingUp), SlowLearnersPerInterval))
            LogNotCatchingUp(logger, sid, sent, written);
    }

    private bool TryTraceEvent(in PeerTrace trace)
    {
        switch (trace.Kind)
        {
            case PeerTraceKind.LeaderLost:
                LogLeaderLost(logger, trace.Sid, trace.Detail);
                return true;
            case PeerTraceKind.LinkClosed when trace.Reason == LinkCloseReason.TooSlow:
                if (_throttle.ShouldLog(nameof(LinkCloseReason.TooSlow), SlowLearnersPerInterval))
                    LogTooSlow(logger, trace.Sid, trace.Detail);
                return true;
            case PeerTraceKind.QuorumLost:
                LogQuorumLost(logger, trace.Detail);
                return true;
            case PeerTraceKind.WriteTooLarge:
                LogWriteTooLargeForApache(logger, trace.Detail);
                return true;
            case PeerTraceKind.NoQuorum:
                LogNoQuorum(logger, trace.Detail);
                return true;
            case PeerTraceKind.CannotLead:
                LogCannotLead(logger, trace.Detail);
                return true;
            case PeerTraceKind.CannotFollow:
                if (_throttle.ShouldLog(nameof(PeerTraceKind.CannotFollow)))
                    LogCannotFollow(logger, trace.Sid, trace.Detail);
                return true;
            default:
                return false;
        }
    }
}
