using System.Globalization;
using System.Net;
using Coordination.Server.Operations;
using Coordination.Server.Replication;
using Microsoft.Extensions.Logging;

namespace Coordination.Server.Diagnostics;

/// <summary>Messages about the memory of watches, connections and other voters: events 940 to 949.</summary>
internal sealed partial class MemoryLog(ILogger logger, LogThrottle throttle)
{
    public const int NamedClients = 3;

    public void SmallestVoter(VoterLimit voter) => LogSmallestVoter(logger, voter.Sid, voter.Bytes);

    public void BoundByVoter(VoterLimit voter)
    {
        if (throttle.ShouldLog(nameof(BoundByVoter)))
            LogBoundByVoter(logger, voter.Sid);
    }

    public void ManyWatches(int count, long bytes, Func<string> largest)
    {
        if (throttle.ShouldLog(nameof(ManyWatches)))
            LogManyWatches(logger, count, bytes, largest());
    }

    public void WatchRejected(ClientLink link, string limit, Func<string> largest)
    {
        if (throttle.ShouldLog(nameof(WatchRejected)))
            LogWatchRejected(logger, link.SessionId, link.RemoteAddress, limit, largest());
    }

    public void TooManyConnections(IPEndPoint remote, IEnumerable<ClientLink> links)
    {
        if (!throttle.ShouldLog(nameof(TooManyConnections)))
            return;

        IEnumerable<string> largest = links.CountBy(static link => link.RemoteAddress.Address)
            .OrderByDescending(static address => address.Value).Take(NamedClients)
            .Select(static address => string.Create(CultureInfo.InvariantCulture, $"{address.Key} ({address.Value})"));
        LogTooManyConnections(logger, remote, string.Join(", ", largest));
    }

    public void TooManySessions(IPEndPoint remote, int count)
    {
        if (throttle.ShouldLog(nameof(TooManySessions)))
            LogTooManySessions(logger, remote, count);
    }

    public void ReconnectRejected(long session, IPEndPoint remote)
    {
        if (throttle.ShouldLog(nameof(ReconnectRejected)))
            LogReconnectRejected(logger, session, remote);
    }

    public void TlsReclaimed(IPEndPoint remote)
    {
        if (throttle.ShouldLog(nameof(TlsReclaimed)))
            LogTlsReclaimed(logger, remote);
    }

    public void ConnectionOutOfMemory(IPEndPoint remote)
    {
        if (throttle.ShouldLog(nameof(ConnectionOutOfMemory)))
            LogConnectionOutOfMemory(logger, remote);
    }

    [LoggerMessage(940, LogLevel.Information, "Server {Sid} has the smallest memory limit of the voters, so the tree may use {Limit} bytes")]
    private static partial void LogSmallestVoter(ILogger logger, long sid, long limit);

    [LoggerMessage(941, LogLevel.Warning,
        "The tree's limit comes from server {Sid}, the voter with the least memory. To raise it, restart that server with more memory, or "
        + "remove it from the ensemble")]
    private static partial void LogBoundByVoter(ILogger logger, long sid);

    [LoggerMessage(942, LogLevel.Warning,
        "Watches have reached half of their limit: {Count} watches use {Bytes} bytes. The connections with the most watches: {Largest}. "
        + "Check these clients for a leak. See docs/server/memory.md")]
    private static partial void LogManyWatches(ILogger logger, int count, long bytes, string largest);

    [LoggerMessage(943, LogLevel.Warning,
        "Rejected a watch (error -8) of session 0x{Session:x} at {Remote} because of {Limit}. The connections with the most watches: "
        + "{Largest}. Check these clients for a leak, or raise that limit. See docs/server/memory.md")]
    private static partial void LogWatchRejected(ILogger logger, long session, IPEndPoint remote, string limit, string largest);

    [LoggerMessage(944, LogLevel.Warning,
        "Rejected {Remote}: the memory for connections and watches is full. The most connections are from {Largest}. Check these clients for a leak, "
        + "lower maxClientCnxns, or give the server more memory. See docs/server/memory.md")]
    private static partial void LogTooManyConnections(ILogger logger, IPEndPoint remote, string largest);

    [LoggerMessage(945, LogLevel.Warning,
        "Rejected a new session of {Remote}: {Count} sessions fill the memory for sessions. Check for a client that opens sessions without "
        + "closing them, or give the servers more memory. See docs/server/memory.md")]
    private static partial void LogTooManySessions(ILogger logger, IPEndPoint remote, int count);

    [LoggerMessage(946, LogLevel.Warning,
        "Rejected a reconnect of session 0x{Session:x} at {Remote}, because its watches did not fit (event 943). The session expires "
        + "unless another member accepts it. See docs/server/memory.md")]
    private static partial void LogReconnectRejected(ILogger logger, long session, IPEndPoint remote);

    [LoggerMessage(947, LogLevel.Warning,
        "Disconnected {Remote} to free its TLS buffers, because the tree and the clients fill the memory. The client can resume its "
        + "session. Give the server more memory. See docs/server/memory.md")]
    private static partial void LogTlsReclaimed(ILogger logger, IPEndPoint remote);

    [LoggerMessage(948, LogLevel.Warning,
        "Disconnected {Remote}, because the server ran out of memory while it read from or wrote to that connection. Give the server more "
        + "memory. See docs/server/memory.md")]
    private static partial void LogConnectionOutOfMemory(ILogger logger, IPEndPoint remote);
}
