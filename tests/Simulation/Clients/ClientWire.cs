using Coordination.Protocol;
using Coordination.Server.Replication;
using Coordination.Simulation.Ensemble;

namespace Coordination.Simulation.Clients;

internal sealed class ClientWire(SimulatedClient client, SimulatedServer server, ClientLink link)
{
    public SimulatedClient Client { get; } = client;

    public SimulatedServer Server { get; } = server;

    /// <summary>The replica's view of the connection.</summary>
    public ClientLink Link { get; } = link;

    /// <summary>Frames in flight to the server; null marks the end of the stream.</summary>
    public Queue<byte[]?> ToServer { get; } = new();

    /// <summary>Bytes in flight to the client; null marks the end of the stream.</summary>
    public Queue<byte[]?> ToClient { get; } = new();

    /// <summary>Frames that the client sent while the connection was half-open. They may reach the server when the network heals.</summary>
    public Queue<byte[]?> Late { get; } = new();

    /// <summary>Frames that have arrived but that the server has not read; null marks the end of the stream.</summary>
    public Queue<byte[]?> Pipe { get; } = new();

    /// <summary>The arrival time of the last frame in flight to the server.</summary>
    public long LastAtServer { get; set; }

    /// <summary>The arrival time of the last bytes in flight to the client.</summary>
    public long LastAtClient { get; set; }

    /// <summary>Whether the connection is half-open: it drops all traffic, and neither end is notified.</summary>
    public bool IsDead { get; set; }

    /// <summary>Whether the client has stopped reading, so that the server must buffer its output.</summary>
    public bool IsStuck { get; set; }

    public bool IsClosedAtServer { get; set; }

    public bool IsClosedAtClient { get; set; }

    /// <summary>Bytes at the client that do not form a complete frame yet.</summary>
    public FrameBuffer Received { get; } = new(256);
}
