using System.Net.Sockets;
using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>Carries out probes without blocking. Requires the I/O lock.</summary>
/// <remarks>
/// A TCP connection proves nothing, because the kernel accepts it for a stopped process too. So a liveness probe sends <c>srvr</c>. On a TLS
/// port, it ends its own stream and waits for the server to close the connection, because a TLS handshake would add to the load that may
/// have caused the delay.
/// </remarks>
internal sealed class ProbeSockets(bool isSecure, int maxFrame)
{
    private readonly Dictionary<Probe, ServerConnection> _open = [];

    public bool IsEmpty => _open.Count == 0;

    /// <summary>Starts the pending probes that are new, and closes those that are not listed.</summary>
    public void Keep(IReadOnlyCollection<Probe> probes)
    {
        foreach (Probe ended in _open.Keys.Except(probes).ToArray())
            Take(ended)!.Dispose();
        foreach (Probe probe in probes.Where(probe => probe.Result == ProbeResult.Pending && !_open.ContainsKey(probe)))
        {
            ServerConnection connection = _open[probe] = new(probe.Address.EndPoint, probe.Address.Host, maxFrame, deadline: default);
            End(probe, connection.BeginConnect() ? Send(probe, connection) : ProbeResult.Unreachable);
        }
    }

    /// <summary>Advances the pending probes.</summary>
    public void Poll()
    {
        foreach ((Probe probe, ServerConnection connection) in _open.Where(static entry => entry.Key.Result == ProbeResult.Pending).ToArray())
            End(probe, probe.IsSent ? Receive(probe, connection) : Send(probe, connection));
    }

    /// <summary>Passes a probe's open connection to the caller, or returns null.</summary>
    public ServerConnection? Take(Probe probe) => _open.Remove(probe, out ServerConnection? connection) ? connection : null;

    private void End(Probe probe, ProbeResult result)
    {
        probe.Result = result;
        if (result is not (ProbeResult.Pending or ProbeResult.Serving))
            Take(probe)!.Dispose();
    }

    private ProbeResult Send(Probe probe, ServerConnection connection)
    {
        try
        {
            switch (connection.EndConnect(out SocketError error))
            {
                case null:
                    return ProbeResult.Pending;
                case false:
                    return error is SocketError.ConnectionReset or SocketError.Shutdown ? ProbeResult.Closed : ProbeResult.Unreachable;
            }

            probe.IsSent = true;
            if (probe.Kind == ProbeKind.Serving)
                connection.Socket.Send(ServingProbe.Question);
            else if (isSecure)
                connection.Socket.Shutdown(SocketShutdown.Send);
            else
                connection.Socket.Send("srvr"u8);
            return ProbeResult.Pending;
        }
        catch (SocketException)
        {
            return ProbeResult.Closed;
        }
    }

    private ProbeResult Receive(Probe probe, ServerConnection connection)
    {
        // Read a whole response to srvr, because closing a socket with unread input resets the connection.
        Span<byte> answer = stackalloc byte[1024];
        int count = connection.Socket.Receive(answer, SocketFlags.None, out SocketError error);
        if (error == SocketError.WouldBlock)
            return ProbeResult.Pending;
        if (probe.Kind == ProbeKind.Liveness)
            return count > 0 || isSecure ? ProbeResult.Alive : ProbeResult.Closed;

        return answer[..count] switch
        {
            [ServingProbe.Serving] => ProbeResult.Serving,
            [ServingProbe.NotServing] => ProbeResult.Alive,
            _ => ProbeResult.Closed,
        };
    }
}
