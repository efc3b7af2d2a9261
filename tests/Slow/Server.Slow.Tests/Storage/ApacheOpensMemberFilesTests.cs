using Coordination.Protocol;
using Coordination.Server.Hosting;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Persistence;
using Coordination.Server.Storage;
using Coordination.Testing;

namespace Coordination.Server.Tests.Storage;

/// <summary>
/// Starts Apache ZooKeeper on a member's directory after a log truncation or snapshot installation, including interrupted ones.
/// </summary>
public sealed class ApacheOpensMemberFilesTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    private StorageOptions Options => new() { DataDirectory = _directory.Path, PreAllocSizeKiB = 64 };

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task After_a_log_truncation_Apache_recovers_the_same_zxid_as_Coordination()
    {
        Peers.Require(Peer.Apache);
        SimulatedDisk disk = Member();
        Truncate(disk);
        await AssertOpensAsync(disk, "0x100000014");
    }

    [Theory]
    [InlineData(3)]
    [InlineData(7)]
    public async Task After_a_crash_during_log_truncation_Apache_recovers_the_same_zxid_as_Coordination(int operation)
    {
        Peers.Require(Peer.Apache);
        SimulatedDisk disk = Member();
        disk.CrashAt = disk.Operations + operation;
        Assert.Throws<SimulatedCrashException>(() => Truncate(disk));
        SimulatedDisk after = disk.AfterCrash(new Random(operation), 0.5);
        using StorageEngine engine = StorageEngine.Open(after.Copy(), Options);
        Assert.InRange(engine.Last.Value, 0x100000014, 0x10000002d);
        await AssertOpensAsync(after, engine.Last.ToString());
    }

    [Theory]
    [InlineData(0x200000007)]
    [InlineData(0x100000019)]
    public async Task After_a_snapshot_installation_Apache_recovers_the_leaders_state(long installed)
    {
        Peers.Require(Peer.Apache);
        SimulatedDisk disk = Member();
        using (var store = MemberStore.Open(disk, Options))
        {
            store.SaveEpochs(2, 1);
            store.Install(new RecoveredState(new(), [], new Zxid(installed)));
            store.SaveEpochs(2, 2);
            store.AppendAndFlush(Entries.Batch(0x200000001 + (installed & 0xF), 3));
        }

        await AssertOpensAsync(disk, $"0x{0x200000001 + (installed & 0xF) + 2:x}");
    }

    /// <summary>
    /// If the new snapshot is ahead of the old state, Apache recovers either the old or the new state after a crash at any point.
    /// </summary>
    [Theory]
    [InlineData(8)]
    [InlineData(10)]
    public async Task After_a_crash_during_snapshot_installation_Apache_recovers_the_same_zxid_as_Coordination(int operation)
    {
        Peers.Require(Peer.Apache);
        SimulatedDisk disk = Member();
        using (var store = MemberStore.Open(disk, Options))
        {
            store.SaveEpochs(2, 1);
            disk.CrashAt = disk.Operations + operation;
            Assert.Throws<SimulatedCrashException>(() => store.Install(new RecoveredState(new(), [], Zxid.Create(2, 7))));
        }

        SimulatedDisk after = disk.AfterCrash(new Random(operation), 0.5);
        using StorageEngine engine = StorageEngine.Open(after.Copy(), Options);
        await AssertOpensAsync(after, engine.Last.ToString());
    }

    private void Truncate(SimulatedDisk disk)
    {
        using var store = MemberStore.Open(disk, Options);
        Assert.True(store.TryTruncate(Zxid.Create(1, 20), mustRebuild: true, out RecoveredState? rebuilt));
        Assert.Equal(Zxid.Create(1, 20), rebuilt!.LastZxid);
    }

    private SimulatedDisk Member()
    {
        SimulatedDisk disk = new();
        using var store = MemberStore.Open(disk, Options);
        _ = store.Recover(1 << 20);
        store.SaveEpochs(1, 0);
        for (int i = 0; i < 3; i++)
        {
            store.AppendAndFlush(Entries.Batch(Zxid.Create(1, (uint)((i * 15) + 1)).Value, 15));
            store.Roll();
            Entries.WriteSnapshot(store.Engine, Zxid.Create(1, (uint)((i * 15) + 10)).Value);
        }

        store.SaveEpochs(1, 1);
        return disk;
    }

    private async Task AssertOpensAsync(SimulatedDisk disk, string zxid)
    {
        foreach (DiskEntry entry in disk.List(Options.SnapshotFiles))
        {
            Directory.CreateDirectory(Options.SnapshotFiles);
            File.WriteAllBytes(Path.Combine(Options.SnapshotFiles, entry.Name), disk.Get(Path.Combine(Options.SnapshotFiles, entry.Name)));
        }

        await using ApacheServer server = await ApacheServer.StartAsync(
            new ServerProcessOptions { DataDirectory = _directory.Path }, TestContext.Current.CancellationToken);
        string response = await server.SendCommandAsync("srvr", TestContext.Current.CancellationToken);
        Assert.True(response.Contains($"Zxid: {zxid}\n", StringComparison.Ordinal), $"{zxid} is expected: {response}");
    }
}
