using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests;

/// <summary>Clients work in their chroot on a server with inherited ACLs, although they may not read anything above it.</summary>
public sealed class ClosedRootTests
{
    private const string Chroot = "/apps/orders";
    private const string LockPath = "/locks/shared";

    [Fact]
    public async Task Kazoo_and_the_SDK_share_a_lock()
    {
        Peers.Require(Peer.Kazoo);
        await using PeerServer server = await StartAsync();
        string script = Path.Combine(AppContext.BaseDirectory, "Clients", "kazoo_lock.py");

        await Exclusion.IsMutualAsync(
            server, LockPath, () => RunningProcess.Start(Peers.Python, [script, server.ConnectionString, LockPath, "curator-lock"]));
    }

    [Fact]
    public async Task Curator_shares_a_lock_with_the_SDK_and_creates_the_parents_of_a_registration()
    {
        Peers.Require(Peer.Curator);
        await using PeerServer server = await StartAsync();

        await Exclusion.IsMutualAsync(server, LockPath, () => Curator("lock", LockPath));
        await using RunningProcess service = Curator("register", "/services", "orders", "one");
        await Exclusion.ExpectLineAsync(service, "registered");

        RunningProcess Curator(params string[] arguments) => RunningProcess.Start(
            Peers.Java, [.. JavaProgram.Arguments("CuratorPeer", Peers.CuratorClassPath), server.ConnectionString, .. arguments]);
    }

    private static async Task<PeerServer> StartAsync()
    {
        CancellationToken cancellation = CurrentTest.Cancellation;
        CoordinationProcess server = await CoordinationProcess.StartAsync(
            new() { Configuration = new Dictionary<string, string> { ["coordination.inheritAcls"] = "true" } }, cancellation);
        await using CoordinationClient admin = CoordinationClient.Create(server.ConnectionString);
        await admin.CreateAsync("/apps", cancellationToken: cancellation);
        await admin.CreateAsync(Chroot, cancellationToken: cancellation);
        await admin.SetAclAsync(Chroot, [new(Permissions.All, "ip", "127.0.0.1")], cancellationToken: cancellation);
        await admin.SetAclAsync("/", [new(Permissions.All, "digest", DigestIdentity.Create("admin", "pw"))], cancellationToken: cancellation);
        await Assert.ThrowsAsync<AccessDeniedException>(async () => await admin.CreateAsync("/apps/other", cancellationToken: cancellation));
        return new PeerServer(server, server.ConnectionString + Chroot);
    }
}
