using Coordination.Protocol;
using Coordination.Server.Statistics;

namespace Coordination.Server.Replication;

/// <summary>The statistics of one connection, as <c>stat</c> and <c>cons</c> report them.</summary>
internal sealed class LinkStatistics
{
    private Summary _latency;

    public long PacketsReceived { get; set; }

    public long PacketsSent { get; set; }

    /// <summary>The bytes that have left <see cref="ClientLink.Output"/> and still wait for the socket. The runtime sets it.</summary>
    public int Unsent { get; set; }

    /// <summary>When the connection was accepted, in Unix milliseconds.</summary>
    public long EstablishedAt { get; set; }

    /// <summary>The last answered operation; null before the first.</summary>
    public OpCode? LastOperation { get; set; }

    /// <summary>The xid of the last answered request, ignoring reserved xids such as a ping's; -1 before the first response.</summary>
    public int LastXid { get; set; } = -1;

    /// <summary>The zxid of the last reply; -1 before the first.</summary>
    public long LastZxid { get; set; } = -1;

    /// <summary>When the last reply was written, in monotonic milliseconds.</summary>
    public long LastReplyAt { get; set; }

    /// <summary>How long the last request took, in milliseconds.</summary>
    public long LastLatency { get; set; }

    /// <summary>Latencies since the connection was accepted or the statistics were reset.</summary>
    public Summary Latency => _latency;

    public void Answered(OpCode operation, int xid, long zxid, long now, long latency)
    {
        LastOperation = operation;
        if (xid >= 0)
            LastXid = xid;
        LastZxid = zxid;
        LastReplyAt = now;
        LastLatency = latency;
        _latency.Add(latency);
    }

    public void Reset()
    {
        PacketsReceived = 0;
        PacketsSent = 0;
        LastOperation = null;
        LastXid = -1;
        LastZxid = -1;
        LastReplyAt = 0;
        LastLatency = 0;
        _latency = default;
    }
}
