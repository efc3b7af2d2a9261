using Coordination.Protocol;
using Coordination.Server.Commands;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Backup;
using Coordination.Server.Runtime.Peers;
using Coordination.Server.Runtime.Persistence;
using Coordination.Server.Storage;
using Coordination.Server.Tests.Hosting;
using Coordination.Testing;

namespace Coordination.Server.Tests.Runtime.Persistence;

/// <summary>A standalone server whose log files are deleted while their directory and the snapshots stay.</summary>
public sealed class DeletedLogTests : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly CoordinationServerOptions _options;

    public DeletedLogTests() => _options = TestServer.Options(_directory.Combine("data"));

    private StorageOptions Storage => new() { DataDirectory = _options.DataDirectory, DataLogDirectory = _options.DataLogDirectory };

    private string Permission => Path.Combine(_options.DataDirectory, "initialize");

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 0)]
    [InlineData(false, 1)]
    public async Task The_server_refuses_to_start_until_its_newest_log_is_back(bool isSplit, int keptLogs)
    {
        _options.DataLogDirectory = isSplit ? _directory.Combine("log") : null;
        await WriteAsync("/a");
        await WriteAsync("/b");
        string[] lost = Logs()[keptLogs..];
        Array.ForEach(lost, log => File.Move(log, _directory.Combine(Path.GetFileName(log))));

        await AssertRefusedAsync(lost[^1]);
        await AssertRefusedAsync(lost[^1]);
        OfflineTarget verified = OfflineTarget.Find(
            new() { Path = _options.DataDirectory, LogDirectory = _options.DataLogDirectory, Output = TextWriter.Null, Errors = TextWriter.Null });
        Assert.Throws<DataDirectoryException>(() => verified.DryRun());

        Array.ForEach(lost, log => File.Move(_directory.Combine(Path.GetFileName(log)), log));
        Assert.True(await HasAsync("/b"));
    }

    [Fact]
    public async Task An_initialize_file_accepts_the_loss_once()
    {
        await WriteAsync("/a");
        Array.ForEach(Logs(), File.Delete);
        await File.WriteAllTextAsync(Permission, "", CurrentTest.Cancellation);

        Assert.False(await HasAsync("/a"));
        Assert.False(await HasAsync("/a"));

        await WriteAsync("/b");
        string log = Assert.Single(Logs());
        File.Delete(log);
        await AssertRefusedAsync(log);
    }

    [Fact]
    public async Task A_new_or_emptied_directory_restarts_before_its_first_write()
    {
        Assert.False(await HasAsync("/a"));
        await WriteAsync("/a");
        Array.ForEach(Directory.GetFiles(Storage.SnapshotFiles), File.Delete);

        Assert.False(await HasAsync("/a"));
        Assert.False(await HasAsync("/a"));
    }

    [Theory]
    [InlineData("log.*")]
    [InlineData("*.*")]
    public async Task A_copy_without_the_lock_file_needs_the_newest_log_too(string lost)
    {
        await WriteAsync("/a");
        string lockFile = Path.Combine(_options.DataDirectory, DataDirectoryLock.FileName);
        File.Delete(lockFile);
        Assert.True(await HasAsync("/a"));

        string log = Assert.Single(Logs());
        Array.ForEach([lockFile, .. Directory.GetFiles(Storage.SnapshotFiles, lost).Where(Path.HasExtension)], File.Delete);

        await AssertRefusedAsync(log);
    }

    [Theory]
    [InlineData(null)]
    [InlineData("")]
    [InlineData("damaged beyond its usual length")]
    public async Task Data_without_a_readable_record_opens_and_is_protected_from_then_on(string? record)
    {
        await WriteAsync("/a");
        string file = Path.Combine(Storage.SnapshotFiles, "newestLog");
        File.Delete(file);
        if (record is not null)
            await File.WriteAllTextAsync(file, record, CurrentTest.Cancellation);

        Assert.True(await HasAsync("/a"));

        string log = Assert.Single(Logs());
        File.Delete(log);
        await AssertRefusedAsync(log);
    }

    [Fact]
    public async Task A_purge_can_delete_every_log()
    {
        await WriteAsync("/a");
        using (StorageEngine engine = ExpectedData.Open(PhysicalDisk.Instance, Storage, _options, static () => { }))
        {
            using (SnapshotFileWriter snapshot = engine.BeginSnapshot(engine.Last))
                new ReceivedState(ReplicaRecovery.Rebuild(engine.Recovery)).WriteTo(snapshot);
            engine.PurgeToNewest();
        }

        Assert.Empty(Logs());
        Assert.True(await HasAsync("/a"));
    }

    [Fact]
    public async Task A_restore_into_a_running_server_needs_no_log()
    {
        await WriteAsync("/a");
        using (StorageEngine engine = ExpectedData.Open(PhysicalDisk.Instance, Storage, _options, static () => { }))
            new RestoreInstaller(engine, PhysicalDisk.Instance, Storage).Install(new(new RecoveredState().Tree, []), Zxid.Zero, 0, 0);

        Assert.Empty(Logs());
        Assert.False(await HasAsync("/a"));
    }

    private string[] Logs() => [.. Directory.GetFiles(Storage.LogFiles, "log.*").Order(StringComparer.Ordinal)];

    private async Task WriteAsync(string path)
    {
        await using TestServer server = await TestServer.StartAsync(_options);
        using RawClient client = await server.ConnectAsync(10_000);
        Assert.Equal(ErrorCode.Ok, (await client.CreateAsync(path, [1])).Header.Error);
    }

    private async Task<bool> HasAsync(string path)
    {
        await using TestServer server = await TestServer.StartAsync(_options);
        return await server.Host.CallAsync((replica, _) => replica.State.Tree.Find(path) is not null);
    }

    private async Task AssertRefusedAsync(string log)
    {
        DataDirectoryException refusal = await Assert.ThrowsAsync<DataDirectoryException>(() => TestServer.StartAsync(_options));
        Assert.Contains(log, refusal.Message, StringComparison.Ordinal);
        Assert.Contains(Permission, refusal.Message, StringComparison.Ordinal);
    }
}
