using System.Net;
using System.Net.Security;
using Coordination.Bench.Native;
using Coordination.Protocol;

namespace Coordination.Bench.Load;

/// <summary>The servers that receive the generated load: a standalone server, or the members of an ensemble.</summary>
/// <param name="endPoints">The addresses over which the sessions are distributed round-robin.</param>
/// <param name="processes">The processes whose CPU time and memory are added up.</param>
internal sealed class LoadTarget(IReadOnlyList<IPEndPoint> endPoints, IReadOnlyList<int> processes)
{
    public LoadTarget(IPEndPoint endPoint, int process)
        : this([endPoint], [process])
    {
    }

    /// <summary>The TLS port for the measured sessions of a <see cref="LoadDriver"/>, or null for plain text.</summary>
    public (IPEndPoint EndPoint, SslClientAuthenticationOptions Options)? Tls { get; init; }

    /// <summary>The parent of the znodes that a <see cref="LoadDriver"/> reads and sets.</summary>
    public string KeyParent { get; init; } = RequestFrames.KeyParent;

    /// <summary>The credentials of the measured sessions, or null for none.</summary>
    public AuthPacket? Credentials { get; init; }

    public int Servers => endPoints.Count;

    public int FirstProcess => processes[0];

    /// <summary>Returns the address of the server that the session with this index connects to.</summary>
    public IPEndPoint Of(int session) => endPoints[session % endPoints.Count];

    /// <summary>Returns the combined resource usage of all processes.</summary>
    public ProcessUsage Usage()
    {
        ProcessUsage sum = default;
        foreach (int process in processes)
            sum += ProcessUsage.Of(process);
        return sum;
    }

    /// <summary>Waits until every server has applied all earlier writes.</summary>
    public void Settle()
    {
        if (endPoints.Count == 1)
            return;
        foreach (IPEndPoint endPoint in endPoints)
        {
            using ControlConnection control = ControlConnection.Open(endPoint);
            control.Sync();
        }
    }
}
