using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests;

/// <summary>
/// Tests kazoo 2.8's locks against Coordination's. Stock kazoo locks need <see cref="ContenderNaming.Kazoo"/>, and kazoo subclasses that
/// use Curator's znode names work with the default naming. One test shows that kazoo ignores another naming.
/// </summary>
public sealed class KazooLockTests
{
    private const string Path = "/locks/shared";

    [Theory]
    [InlineData("curator-lock", ContenderNaming.Curator, PeerServerKind.Embedded)]
    [InlineData("curator-lock", ContenderNaming.Curator, PeerServerKind.Apache)]
    [InlineData("curator-lock", ContenderNaming.Curator, PeerServerKind.SecuredApplication)]
    [InlineData("write", ContenderNaming.Kazoo, PeerServerKind.SecuredApplication)]
    [InlineData("curator-read", ContenderNaming.Curator, PeerServerKind.Embedded)]
    [InlineData("curator-write", ContenderNaming.Curator, PeerServerKind.Embedded)]
    [InlineData("lock", ContenderNaming.Kazoo, PeerServerKind.Embedded)]
    [InlineData("read", ContenderNaming.Kazoo, PeerServerKind.Embedded)]
    [InlineData("write", ContenderNaming.Kazoo, PeerServerKind.Embedded)]
    [InlineData("patient-lock", ContenderNaming.CuratorHonouringKazoo, PeerServerKind.Embedded)]
    public async Task Kazoo_and_Coordination_locks_with_the_same_znode_naming_exclude_each_other(
        string kind, ContenderNaming naming, PeerServerKind serverKind)
    {
        Peers.Require(Peer.Kazoo);
        await using PeerServer server = await PeerServer.StartAsync(serverKind);
        LockOptions options = new() { Naming = naming };
        IDistributedLock exclusive = server.Client.CreateLock(Path, options);
        IDistributedReaderWriterLock shared = server.Client.CreateReaderWriterLock(Path, options);

        await Exclusion.IsMutualAsync(
            server,
            Path,
            async wait => kind.EndsWith("lock", StringComparison.Ordinal) ? await exclusive.TryAcquireAsync(wait)
                : kind.EndsWith("read", StringComparison.Ordinal) ? await shared.TryAcquireWriteLockAsync(wait)
                : await shared.TryAcquireReadLockAsync(wait),
            () => Kazoo(server, kind));
    }

    [Theory]
    [InlineData("lock", PeerServerKind.Embedded)]
    [InlineData("read", PeerServerKind.Embedded)]
    [InlineData("write", PeerServerKind.Apache)]
    public async Task Locks_with_the_default_naming_wait_for_an_earlier_unmodified_kazoo_lock(string kind, PeerServerKind serverKind)
    {
        Peers.Require(Peer.Kazoo);
        await using PeerServer server = await PeerServer.StartAsync(serverKind);
        await using RunningProcess peer = Kazoo(server, kind);

        await Exclusion.WaitsForPeerAsync(server, Path, peer, isReader: kind == "read");
    }

    [Fact]
    public async Task An_unmodified_kazoo_lock_is_not_blocked_by_a_lock_that_names_its_znodes_as_Curator_does()
    {
        Peers.Require(Peer.Kazoo);
        await using PeerServer server = await PeerServer.StartAsync(apache: false);
        await using IDistributedLockHandle held = await server.Client.CreateLock(Path).AcquireAsync();

        await using RunningProcess peer = Kazoo(server, "lock");

        await Exclusion.ExpectLineAsync(peer, "at-once true");
        Assert.True(await held.ConfirmAsync());
        await peer.WriteInputAsync("\n");
    }

    [Theory]
    [InlineData(false, PeerServerKind.Embedded)]
    [InlineData(true, PeerServerKind.Embedded)]
    [InlineData(false, PeerServerKind.Apache)]
    [InlineData(true, PeerServerKind.Apache)]
    public async Task A_new_kazoo_lock_survives_the_cleanup_of_idle_parents_only_on_a_persistent_znode(bool isPersistent, PeerServerKind serverKind)
    {
        Peers.Require(Peer.Kazoo);
        await using PeerServer server = await PeerServer.StartAsync(serverKind);
        await using var proxy = FaultProxy.Start(server.ConnectionString);
        if (isPersistent)
            await server.Client.CreateAsync(Path, default, new() { CreateParents = true });
        await using IDistributedLockHandle held = await server.Client.CreateLock(Path, new() { Naming = ContenderNaming.Kazoo }).AcquireAsync();
        Task race = proxy.BeforeRequestAsync(OpCode.Create, Path + "/", async () =>
        {
            await held.DisposeAsync();
            await (await server.Client.CreateLock("/locks/later").AcquireAsync()).DisposeAsync();
            await server.Client.WaitUntilDeletedAsync(isPersistent ? "/locks/later" : Path).AsTask().WaitAsync(Hang.Limit);
        });

        await using RunningProcess peer = Kazoo(server, "lock", proxy.ConnectionString);
        peer.CloseInput();
        await race;
        await peer.WaitForExitAsync().WaitAsync(Hang.Limit);

        Assert.Equal(isPersistent, peer.Output.Contains("at-once true", StringComparison.Ordinal));
        Assert.Equal(!isPersistent, peer.Error.Contains("NoNodeError", StringComparison.Ordinal));
    }

    private static RunningProcess Kazoo(PeerServer server, string kind, string? address = null) => RunningProcess.Start(
        Peers.Python,
        [System.IO.Path.Combine(AppContext.BaseDirectory, "Clients", "kazoo_lock.py"), address ?? server.ConnectionString, Path, kind],
        server.PeerOptions);
}
