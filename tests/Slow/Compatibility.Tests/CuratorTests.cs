using System.Reactive.Linq;
using System.Reactive.Threading.Tasks;
using Coordination.Client;
using Coordination.Recipes;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests;

/// <summary>Curator and Coordination's recipes interoperate in both directions, on Apache's server and on Coordination's.</summary>
public abstract class CuratorTests(PeerServerKind kind)
{
    [Fact]
    public async Task A_Curator_mutex_and_a_Coordination_lock_exclude_each_other()
    {
        Peers.Require(Peer.Curator);
        await using PeerServer server = await PeerServer.StartAsync(kind);
        await Exclusion.IsMutualAsync(server, "/locks/shared", () => Curator(server, "lock", "/locks/shared"));
    }

    [Fact]
    public async Task Curator_and_Coordination_leader_latches_take_part_in_the_same_election()
    {
        Peers.Require(Peer.Curator);
        await using PeerServer server = await PeerServer.StartAsync(kind);
        await using ILeaderLatch coordination = server.Client.CreateLeaderLatch("/leaders/shared", new() { ParticipantId = "dotnet" });
        LeaderTerm first = await coordination.WaitForLeadershipAsync();
        await using RunningProcess java = Curator(server, "latch", "/leaders/shared", "java");
        await Exclusion.ExpectLineAsync(java, "started");
        await Exclusion.BothQueueAsync(server, "/leaders/shared");

        Assert.Equal([("dotnet", true), ("java", false)], (await coordination.GetParticipantsAsync()).Select(static p => (p.Id, p.IsLeader)));
        Assert.DoesNotContain("leader", java.Output, StringComparison.Ordinal);
        await first.DisposeAsync();
        await Exclusion.ExpectLineAsync(java, "leader java");
        Task<LeaderTerm> second = coordination.WaitForLeadershipAsync().AsTask();
        await Exclusion.BothQueueAsync(server, "/leaders/shared");
        Assert.False(second.IsCompleted);
        await java.WriteInputAsync("\n");

        await using LeaderTerm term = await second.WaitAsync(Hang.Limit);
        Assert.True(await term.ConfirmAsync());
    }

    [Fact]
    public async Task Curator_and_Coordination_discover_each_others_service_instances()
    {
        Peers.Require(Peer.Curator);
        await using PeerServer server = await PeerServer.StartAsync(kind);
        IServiceDirectory directory = server.Client.CreateServiceDirectory();
        await using IServiceRegistration coordination = server.Client.RegisterService(new()
        {
            Name = "stock",
            Id = "dotnet",
            Process = "web-1/311",
            Address = "10.0.0.1",
            Port = 80,
            Payload = ServicePayload.FromText("from .NET"),
            UriSpec = UriSpec.Parse("{scheme}://{address}:{port}"),
        });
        await coordination.Status.FirstAsync(static s => s.State == RegistrationState.Registered).Timeout(Hang.Limit).ToTask();

        await using RunningProcess query = Curator(server, "query", "/services", "stock");
        await Exclusion.ExpectLineAsync(query, "found stock dotnet 10.0.0.1 80 DYNAMIC http://10.0.0.1:80 from .NET");
        await using RunningProcess java = Curator(server, "register", "/services", "stock", "java");
        await Exclusion.ExpectLineAsync(java, "registered");
        ServiceInstance foreign = (await directory.GetInstancesAsync("stock")).Single(static i => i.Id == "java");
        await java.WriteInputAsync("\n");
        await Exclusion.ExpectLineAsync(java, "unregistered");

        Assert.Equal(("10.9.8.7", (int?)8080, (int?)8443), (foreign.Address, foreign.Port, foreign.SslPort));
        Assert.Equal("\"from Java\"", foreign.Payload!.Json);
        Assert.Equal("https://10.9.8.7:8443/", foreign.ToUri()!.AbsoluteUri);
        Assert.Equal(["dotnet"], (await directory.GetInstancesAsync("stock")).Select(static i => i.Id));
    }

    [Fact]
    public async Task Curator_and_Coordination_receive_each_others_lock_revocation_requests()
    {
        Peers.Require(Peer.Curator);
        await using PeerServer server = await PeerServer.StartAsync(kind);
        IDistributedLock coordination = server.Client.CreateLock("/locks/shared");
        await using RunningProcess java = Java(server, "CuratorRevocation", "/locks/shared");
        await Exclusion.ExpectLineAsync(java, "acquired");

        Assert.True(await coordination.RequestReleaseAsync());
        await Exclusion.ExpectLineAsync(java, "asked");

        // The outer lock is named in the data of the inner one, which Curator then lists.
        await using IDistributedLockHandle outer = await server.Client.CreateLock("/locks/outer").AcquireAsync();
        await using IDistributedLockHandle handle = await coordination.AcquireAsync(Hang.Limit);
        CancellationToken asked = handle.ReleaseRequestedToken;
        Assert.False(asked.IsCancellationRequested);
        await java.WriteInputAsync("\n");

        await Exclusion.ExpectLineAsync(java, "done");
        await Eventually.HoldsAsync(
            () => asked.IsCancellationRequested, static () => "the holder did not receive Curator's revocation request");
    }

    internal static RunningProcess Curator(PeerServer server, params string[] arguments) => Java(server, "CuratorPeer", arguments);

    private static RunningProcess Java(PeerServer server, string program, params string[] arguments) => RunningProcess.Start(
        Peers.Java,
        [
            "-Xmx128m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
            .. JavaProgram.Arguments(program, Peers.CuratorClassPath), server.ConnectionString, .. arguments,
        ],
        server.PeerOptions);

    [Trait("Category", "Gate")]
    public sealed class Embedded() : CuratorTests(PeerServerKind.Embedded);

    public sealed class Apache() : CuratorTests(PeerServerKind.Apache);

    public sealed class Secured() : CuratorTests(PeerServerKind.SecuredApplication);
}
