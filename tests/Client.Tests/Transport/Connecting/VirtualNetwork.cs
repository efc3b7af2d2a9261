using System.Net;

namespace Coordination.Client.Tests;

/// <summary>A server in virtual time. A test changes its properties between runs.</summary>
internal sealed class VirtualMember
{
    public TimeSpan RoundTrip { get; set; } = TimeSpan.FromMilliseconds(1);

    public MemberHeartbeat Heartbeat { get; set; } = new(TimeSpan.FromMilliseconds(1500));

    /// <summary>Whether the process is stopped. Its kernel still accepts connections.</summary>
    public bool IsFrozen { get; set; }

    public bool IsUnreachable { get; set; }

    /// <summary>Whether only the event loop is blocked. A TLS port then still reacts to liveness probes.</summary>
    public bool IsBlocked { get; set; }

    /// <summary>Whether requests wait although the member has a quorum, as they do for a slow disk.</summary>
    public bool IsSlow { get; set; }

    public bool RejectsSessions { get; set; }

    public bool IsRunning => !IsFrozen && !IsUnreachable;

    public bool IsResponsive => IsRunning && !IsBlocked;

    public bool HasQuorum => Heartbeat.QuorumLostAt is null;

    public void SetQuorumLostAt(TimeSpan? time) => Heartbeat = Heartbeat with { QuorumLostAt = time };
}

/// <summary>Three members and their clients in virtual time.</summary>
/// <param name="hasOneAddress">Whether a load balancer passes each connection to a random member.</param>
internal sealed class VirtualNetwork(int seed, bool hasOneAddress = false)
{
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(10);

    public Random Random { get; } = new(seed);

    public VirtualMember[] Members { get; } = [new(), new(), new()];

    public List<VirtualClient> Clients { get; } = [];

    /// <summary>A connection string that no other test uses, because the clients of one process take turns by it.</summary>
    public CoordinationOptions Options { get; } = new()
    {
        ConnectionString = (hasOneAddress ? "host:1" : "host:1,host:2,host:3") + $"/{Guid.NewGuid():N}",
    };

    /// <summary>The addresses of the host.</summary>
    public IPAddress[] Addresses { get; set; } = [IPAddress.Loopback];

    public TimeSpan Now { get; private set; } = TimeSpan.FromHours(1);

    public VirtualMember Route(IPEndPoint address) => Members[hasOneAddress ? Random.Next(Members.Length) : address.Port - 1];

    public void AddClients(int count) => Clients.AddRange(Enumerable.Range(0, count).Select(_ => new VirtualClient(this)));

    public IEnumerable<VirtualClient> ClientsOf(VirtualMember member) => Clients.Where(client => client.Member == member);

    public void Run(double seconds)
    {
        for (TimeSpan end = Now + TimeSpan.FromSeconds(seconds); Now < end; Now += Tick)
            Clients.ForEach(client => client.Step(Now));
    }

    /// <summary>Lets time pass while the clients' process is paused.</summary>
    public void Skip(double seconds) => Now += TimeSpan.FromSeconds(seconds);
}
