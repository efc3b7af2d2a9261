using Coordination.Protocol;
using Coordination.Server.Commands;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Persistence;
using Coordination.Server.Storage;
using Coordination.Server.Tests.Hosting;
using Coordination.Server.Tests.Storage;
using Coordination.Testing;

namespace Coordination.Server.Tests.Runtime.Persistence;

/// <summary>A deleted file still accepts writes and fsyncs through an open descriptor, but no later start can read it.</summary>
public sealed class RemovedDirectoryTests : IDisposable
{
    private readonly TempDirectory _home = new();

    public enum Removal
    {
        Delete,
        Move,
        ReplaceWithEmpty,
        ReplaceWithCopy,
    }

    public void Dispose() => _home.Dispose();

    [Theory]
    [InlineData(false, "data", Removal.Delete)]
    [InlineData(false, "data", Removal.ReplaceWithCopy)]
    [InlineData(false, "data/version-2", Removal.Move)]
    [InlineData(true, "data", Removal.Delete)]
    [InlineData(true, "data/version-2", Removal.ReplaceWithEmpty)]
    [InlineData(true, "log", Removal.ReplaceWithCopy)]
    public async Task Standalone_server_whose_directory_is_removed_stops_without_acknowledging_the_next_write(
        bool isSplit, string removed, Removal removal)
    {
        LinuxOnly.Require();
        CoordinationServerOptions options = TestServer.Options(_home.Combine("data"));
        options.DataLogDirectory = isSplit ? _home.Combine("log") : null;
        await using TestServer server = await TestServer.StartAsync(options);
        using RawClient client = await server.ConnectAsync();
        Assert.Equal(ErrorCode.Ok, (await client.CreateAsync("/before", [])).Header.Error);

        server.ExpectsFault = true;
        Remove(removed, removal);

        await Assert.ThrowsAsync<IOException>(() => client.CreateAsync("/after", []));
        Exception fault = await server.Host.Faulted;
        Assert.Equal(ExitCode.DiskFailed, ExitCode.Of(fault));
        Assert.Contains(_home.Combine(removed), fault.Message, StringComparison.Ordinal);
        Assert.Contains("was deleted, moved or replaced", fault.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_write_to_a_deleted_log_file_fails(bool isPortable)
    {
        LinuxOnly.Require();
        using MemberStore store = OpenMember(isPortable ? new PhysicalDisk(PhysicalDisk.PortableCalls) : PhysicalDisk.Instance);
        File.Delete(_home.Combine("data/version-2/log.1"));

        Assert.ThrowsAny<DiskException>(() => store.AppendAndFlush(Entries.Batch(4, 1)));
    }

    [Fact]
    public void Member_writes_nothing_after_its_data_directory_is_replaced_with_a_copy()
    {
        LinuxOnly.Require();
        using MemberStore store = OpenMember(PhysicalDisk.Instance);
        store.Roll();
        for (int zxid = 1; zxid <= 3; zxid++)
            Entries.WriteSnapshot(store.Engine, zxid);
        Remove("data", Removal.ReplaceWithCopy);
        Dictionary<string, byte[]> before = Content();

        Assert.ThrowsAny<DiskException>(() => store.SaveEpochs(7, 0));
        Assert.ThrowsAny<DiskException>(() => store.Engine.Purge());
        Assert.ThrowsAny<DiskException>(() => Entries.WriteSnapshot(store.Engine, 3));
        Assert.ThrowsAny<DiskException>(() => store.TryTruncate(new Zxid(2), mustRebuild: false, out _));
        RecoveredState received = new();
        received.Replay(Entries.Session(Zxid.Create(7, 1).Value));
        Assert.ThrowsAny<DiskException>(() => store.Install(received));
        Assert.ThrowsAny<DiskException>(() => store.AppendAndFlush(Entries.Batch(Zxid.Create(8, 1).Value, 1)));
        Assert.ThrowsAny<DiskException>(() => store.AppendAndFlush(Entries.Batch(4, 1)));
        Assert.Equal(before, Content());
    }

    [Fact]
    public async Task A_server_without_pending_writes_stops_cleanly_after_its_directory_was_deleted()
    {
        LinuxOnly.Require();
        await using TestServer server = await TestServer.StartAsync(TestServer.Options(_home.Combine("data")));
        await server.AssertServesNewClientAsync();
        Remove("data", Removal.Delete);

        await server.Host.StopAsync(TestContext.Current.CancellationToken);
        Assert.False(server.Host.Faulted.IsCompleted);
    }

    private MemberStore OpenMember(IDisk disk)
    {
        var store = MemberStore.Open(disk, new StorageOptions { DataDirectory = _home.Combine("data"), SnapRetainCount = 3 });
        _ = store.Recover(1 << 20);
        store.AppendAndFlush(Entries.Batch(1, 3));
        return store;
    }

    private Dictionary<string, byte[]> Content() =>
        Directory.GetFiles(_home.Combine("data/version-2")).ToDictionary(static path => path, File.ReadAllBytes, StringComparer.Ordinal);

    private void Remove(string name, Removal removal)
    {
        string path = _home.Combine(name);
        using TempDirectory copy = new();
        if (removal == Removal.ReplaceWithCopy)
            copy.CopyFrom(path);
        if (removal == Removal.Move)
            Directory.Move(path, _home.Combine("moved"));
        else
            Directory.Delete(path, recursive: true);

        // A new directory often gets the inode number that was just freed.
        if (removal == Removal.ReplaceWithEmpty)
            Directory.CreateDirectory(path);
        if (removal == Removal.ReplaceWithCopy)
            Directory.Move(copy.Path, path);
    }
}
