using System.Net;

namespace Coordination.Client;

/// <summary>
/// The order in which a pass tries the addresses: preferred ones, those of each server in turn, and last those that were found silent since
/// the client was connected. It does no I/O.
/// </summary>
/// <param name="resolved">Returns a host's addresses from the latest successful lookup.</param>
internal sealed class AddressOrder(Func<string, IPAddress[]> resolved, Random random)
{
    private readonly List<Candidate> _next = [];
    private readonly Queue<Candidate> _last = new();
    private readonly HashSet<IPEndPoint> _silent = [];
    private int _serversLeft;

    /// <summary>The servers to try. Set this before the I/O thread starts.</summary>
    public ServerList Servers { get; set; } = null!;

    public bool HasMore => _next.Count > 0 || _serversLeft > 0 || _last.Count > 0;

    /// <summary>The probe whose connection the next attempt takes over, or null.</summary>
    public Probe? NextProbe => _next.Count > 0 ? _next[0].Probe : null;

    /// <summary>Returns the known addresses of all servers in random order, which spreads one member's clients over the others.</summary>
    public Candidate[] All()
    {
        Candidate[] all = [.. Servers.Servers.SelectMany(AddressesOf).DistinctBy(static candidate => candidate.EndPoint)];
        random.Shuffle(all);
        return all;
    }

    public bool HasSeveralAddresses(string host) => resolved(host).Length > 1;

    /// <summary>Whether an address may lead to a member that was found silent. All addresses of a load balancer lead to the same members.</summary>
    public bool IsSuspect(IPEndPoint endPoint) => Servers.Count == 1 ? _silent.Count > 0 : _silent.Contains(endPoint);

    public void MarkSilent(IPEndPoint endPoint) => _silent.Add(endPoint);

    public void BeginPass()
    {
        _serversLeft = Servers.Count;
        Servers.BeginSearch();
    }

    /// <summary>Makes this the next address to try.</summary>
    public void Prefer(Candidate candidate)
    {
        _next.RemoveAll(other => other.EndPoint.Equals(candidate.EndPoint));
        _next.Insert(0, candidate);
    }

    /// <summary>Takes the next address. Returns null if a server must be looked up first, or the pass is over.</summary>
    public Candidate? TakeAddress()
    {
        if (_next is [var next, ..])
        {
            _next.RemoveAt(0);
            return next;
        }

        return _serversLeft == 0 && _last.TryDequeue(out Candidate silent) ? silent : null;
    }

    /// <summary>Takes the next server to look up, or null if the pass is over.</summary>
    public ServerAddress? TakeServer()
    {
        if (_serversLeft == 0)
            return null;

        _serversLeft--;
        return Servers.Next();
    }

    public void AddAddressesOf(ServerAddress server)
    {
        Candidate[] addresses = [.. AddressesOf(server)];
        random.Shuffle(addresses);
        foreach (Candidate address in addresses)
        {
            if (_silent.Contains(address.EndPoint))
                _last.Enqueue(address);
            else
                _next.Add(address);
        }
    }

    public void EndPass()
    {
        _next.Clear();
        _last.Clear();
        _serversLeft = 0;
    }

    public void EndOutage()
    {
        EndPass();
        _silent.Clear();
    }

    private IEnumerable<Candidate> AddressesOf(ServerAddress server) =>
        resolved(server.Host).Select(address => new Candidate(new(address, server.Port), server.Host));
}
