using System.Net;
using System.Net.Sockets;
using Coordination.Protocol;
using Coordination.Server.Configuration;
using Coordination.Server.Diagnostics;
using Coordination.Server.Network.Ensemble;
using Coordination.Server.Network.PeerChecks;
using Coordination.Server.Runtime.Peers;
using Coordination.Server.Threading;

namespace Coordination.Server.Hosting;

/// <summary>
/// Opens the quorum, election and observer master ports. Other members may dial any address of this member's host name, so this class
/// listens on all of those addresses that belong to this machine, or on every interface (<c>quorumListenOnAllIPs</c>).
/// </summary>
internal sealed class MemberPorts(
    EnsembleOptions options, LearnerTransport learners, Elections elections, OwnAddresses addresses, PeerCheck check, ServerLog log)
    : IAsyncDisposable
{
    private readonly ShutdownScope _scope = new();
    private QuorumAddress _current = options.Own!.Addresses[0];

    /// <summary>
    /// Opens the configured ports. If the host name does not resolve to a local address yet, returns at once and opens the ports later in
    /// the background. Waiting could deadlock: Kubernetes publishes a pod's name only after the client port has answered a readiness probe.
    /// </summary>
    /// <param name="failed">Receives an error that occurs in the background.</param>
    /// <exception cref="IOException">A port cannot be bound.</exception>
    /// <exception cref="ServerConfigurationException">The host is an IP address of another machine.</exception>
    public async Task OpenAsync(Action<Exception> failed, CancellationToken cancellationToken)
    {
        QuorumMember own = options.Own!;
        string host = HostOf(own);
        (IPAddress[] local, _) = await addresses.FindAsync(host, cancellationToken);
        if (local.Length > 0)
        {
            await BindAsync(own, local, refused: null, cancellationToken);
            return;
        }

        if (IPAddress.TryParse(host, out _))
        {
            throw new ServerConfigurationException(
                Invariant($"{host}, the address of this server (server.{own.Id}), is not an address of this machine. Check myid and the member ")
                + "list, or set quorumListenOnAllIPs=true to listen on all interfaces.");
        }

        elections.HoldVotes();
        BindInBackground(own, refused: null, failed);
    }

    /// <summary>
    /// Also opens the ports that a newer member list assigns to this member. The old ports stay open for members that do not have that
    /// list yet.
    /// </summary>
    public void Follow(QuorumConfiguration newest)
    {
        if (newest.Find(options.Own!.Id) is not { } own || own.Addresses[0] == _current)
            return;

        _current = own.Addresses[0];
        BindInBackground(own, Report, Report);

        void Report(Exception error) => log.NotListening(own, error.Message);
    }

    /// <summary>Ends the background work, so that no port opens afterwards. The transports close the ports.</summary>
    public async ValueTask DisposeAsync()
    {
        _scope.Stop();
        await _scope.Drained.WaitAsync(CancellationToken.None);
        _scope.Dispose();
    }

    private string HostOf(QuorumMember own) => options.ListenOnAllAddresses ? Invariant($"{WildcardAddress.Address}") : own.Addresses[0].Host;

    private async Task CheckLoopbackAsync(QuorumMember own, IPAddress[] local)
    {
        IEnumerable<string> others = options.Members!.Members.Where(member => member.Id != own.Id).Select(static member => member.Addresses[0].Host);
        if (await addresses.ExplainLoopbackAsync(HostOf(own), local, others, _scope.Stopping) is { } problem)
            check.ReportLoopback(problem);
    }

    private void BindInBackground(QuorumMember own, Action<Exception>? refused, Action<Exception> failed) => _scope.Run(async () =>
    {
        try
        {
            _scope.Stopping.ThrowIfCancellationRequested();
            await BindAsync(own, await addresses.WaitAsync(HostOf(own), _scope.Stopping), refused, _scope.Stopping);
            elections.ReleaseVotes();
        }
        catch (Exception e) when (!_scope.Stopping.IsCancellationRequested)
        {
            failed(e);
        }
    });

    /// <summary>
    /// Binds the ports. If <paramref name="refused"/> is set, a failure to bind the quorum port or the observer master port is passed to
    /// that callback instead of thrown, and the remaining ports are still bound.
    /// </summary>
    private async Task BindAsync(QuorumMember own, IPAddress[] local, Action<Exception>? refused, CancellationToken cancellationToken)
    {
        foreach (IPAddress ip in local)
        {
            Bind(new IPEndPoint(ip, own.Addresses[0].QuorumPort), isForObservers: false);
            if (options.ObserverMasterPort > 0 && own.IsParticipant)
                Bind(new IPEndPoint(ip, options.ObserverMasterPort), isForObservers: true);
        }

        foreach (IPAddress ip in local)
            await elections.ListenAsync(new IPEndPoint(ip, own.Addresses[0].ElectionPort), cancellationToken);
        _scope.Run(() => CheckLoopbackAsync(own, local));

        void Bind(IPEndPoint endpoint, bool isForObservers)
        {
            try
            {
                learners.Start(endpoint, isForObservers);
            }
            catch (IOException e) when (refused is not null)
            {
                refused(e);
            }
            catch (IOException e) when (e.InnerException is SocketException { SocketErrorCode: SocketError.AddressAlreadyInUse })
            {
                throw new IOException(
                    Invariant($"{e.Message.TrimEnd('.')}. Check that no other running server has the id {own.Id} (myid)."), e.InnerException);
            }
        }
    }
}
