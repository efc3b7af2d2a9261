using System.Net;
using System.Net.Security;
using Coordination.Bench.Native;
using Coordination.Protocol;

namespace Coordination.Bench.Load;

/// <summary>The target of a load: one server, or the servers of an ensemble, over which the sessions are spread.</summary>
/// <param name="endPoints">The addresses that receive sessions, in round-robin order.</param>
/// <param name="processes">The processes whose CPU time and memory are added up.</param>
internal sealed class LoadTarget(IReadOnlyList<IPEndPoint> endPoints, IReadOnlyList<int> processes)
{
    public LoadTarget(IPEndPoint endPoint, int process)
        : this([endPoint], [process])
    {
    }

    /// <summary>The TLS port for the measured sessions of a <see cref="LoadDriver"/>, or null for plain text.</summary>
    public (IPEndPoint EndPoint, SslClientAuthenticationOptions Options)? Tls { get; init; }

    /// <summary>Number of servers that take sessions.</summary>
    public int Servers => endPoints.Count;

    /// <summary>The process of the first server.</summary>
    public int FirstProcess => processes[0];

    /// <summary>The server of a session.</summary>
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
