using Coordination.Protocol;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Backup;
using Coordination.Server.Storage;
using Coordination.Server.Tests.Hosting;
using Coordination.Testing;

namespace Coordination.Server.Tests.Runtime.Persistence;

/// <summary>A standalone server with default settings and a separate <c>dataLogDir</c>.</summary>
public sealed class LostLogTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    private string Data => _directory.Combine("data");

    private string Log => _directory.Combine("log");

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("log", true)]
    [InlineData("log", false)]
    [InlineData("log/version-2", false)]
    public async Task The_server_refuses_to_start_until_its_log_is_back(string lost, bool leavesMountPoint)
    {
        await WriteAsync("/a");
        string away = _directory.Combine("away");
        Directory.Move(_directory.Combine(lost), away);
        if (leavesMountPoint)
            Directory.CreateDirectory(Log);

        await AssertRefusedAsync();
        await AssertRefusedAsync();

        if (leavesMountPoint)
            Directory.Delete(Log);
        Directory.Move(away, _directory.Combine(lost));
        Assert.True(await HasAsync("/a"));
    }

    [Fact]
    public async Task The_first_start_as_a_member_needs_the_log_too()
    {
        await WriteAsync("/a");
        Directory.Delete(Log, recursive: true);
        CoordinationServerOptions options = TestServer.Options(Data);
        (options.DataLogDirectory, options.Ensemble.StandaloneEnabled, options.Ensemble.MyId) = (Log, false, 1);
        options.Ensemble.Servers[1] = EnsembleMemberOptions.Parse(FormattableString.Invariant($"127.0.0.1:{LoopbackPort.Free()}:{LoopbackPort.Free()}"));

        DataDirectoryException refusal = await Assert.ThrowsAsync<DataDirectoryException>(() => TestServer.StartAsync(options));

        Assert.Contains(Path.Combine(Log, "version-2"), refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Settings_that_no_longer_name_the_log_directory_are_refused_until_the_log_has_moved()
    {
        await WriteAsync("/a");

        DataDirectoryException refusal = await Assert.ThrowsAsync<DataDirectoryException>(() => TestServer.StartAsync(TestServer.Options(Data)));

        Assert.Contains($"dataLogDir={Log}", refusal.Message, StringComparison.Ordinal);
        foreach (string file in Directory.GetFiles(Path.Combine(Log, "version-2"), "log.*"))
            File.Move(file, Path.Combine(Data, "version-2", Path.GetFileName(file)));
        await using TestServer server = await TestServer.StartAsync(TestServer.Options(Data));
        Assert.True(await server.Host.CallAsync(static (replica, _) => replica.State.Tree.Find("/a") is not null));
    }

    [Fact]
    public async Task An_initialize_file_accepts_the_loss_once()
    {
        await WriteAsync("/a");
        Directory.Delete(Log, recursive: true);
        await File.WriteAllTextAsync(Path.Combine(Data, "initialize"), "", CurrentTest.Cancellation);

        Assert.False(await HasAsync("/a"));
        Assert.False(await HasAsync("/a"));

        Directory.Delete(Log, recursive: true);
        await AssertRefusedAsync();
    }

    [Fact]
    public async Task Snapshots_that_no_server_has_used_here_need_no_log()
    {
        await WriteAsync("/a");
        Directory.Delete(Log, recursive: true);

        // Apache ZooKeeper writes neither of these files.
        File.Delete(Path.Combine(Data, DataDirectoryLock.FileName));
        File.Delete(Path.Combine(Data, "version-2", "newestLog"));

        Assert.False(await HasAsync("/a"));
    }

    [Fact]
    public async Task A_restore_that_was_not_given_the_log_directory_needs_no_log_until_the_server_has_run()
    {
        RecoveredState restored = RestoredState.Create(new RecoveredState().Tree, RestoredHistory.FirstEpoch, holdMilliseconds: 0, wallMilliseconds: 0);
        using (RestoreTarget target = new(PhysicalDisk.Instance, new StorageOptions { DataDirectory = Data }))
        {
            target.Prepare(restored);
            target.Commit(restored);
        }

        await (await StartAsync()).DisposeAsync();

        Directory.Delete(Log, recursive: true);
        await AssertRefusedAsync();
    }

    private Task<TestServer> StartAsync()
    {
        CoordinationServerOptions options = TestServer.Options(Data);
        options.DataLogDirectory = Log;
        return TestServer.StartAsync(options);
    }

    private async Task WriteAsync(string path)
    {
        await using TestServer server = await StartAsync();
        using RawClient client = await server.ConnectAsync(10_000);
        Assert.Equal(ErrorCode.Ok, (await client.CreateAsync(path, [1])).Header.Error);
    }

    private async Task<bool> HasAsync(string path)
    {
        await using TestServer server = await StartAsync();
        return await server.Host.CallAsync((replica, _) => replica.State.Tree.Find(path) is not null);
    }

    private async Task AssertRefusedAsync()
    {
        DataDirectoryException refusal = await Assert.ThrowsAsync<DataDirectoryException>(StartAsync);
        Assert.Contains(Path.Combine(Log, "version-2"), refusal.Message, StringComparison.Ordinal);
        Assert.Contains(Path.Combine(Data, "initialize"), refusal.Message, StringComparison.Ordinal);
    }
}
