using System.Globalization;
using System.Net.Sockets;
using Coordination.Protocol;
using Coordination.Server.Runtime.Backup;
using Coordination.Server.Runtime.Persistence;
using Coordination.Server.Sessions;
using Coordination.Server.Storage;
using Coordination.Server.Tests.Hosting;
using Coordination.Server.Tests.Runtime.Persistence;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Server.Tests.Runtime.Backup;

public sealed class BackupTests : IDisposable
{
    // How long a restore blocks new sessions: the maximum session timeout of TestServer.
    private static readonly TimeSpan Hold = TimeSpan.FromMinutes(1);

    private readonly TempDirectory _directory = new();
    private readonly TempDirectory _other = new();
    private readonly SteppedTime _time = new();

    public void Dispose()
    {
        _directory.Dispose();
        _other.Dispose();
    }

    [Fact]
    public async Task Snapshot_contains_every_acknowledged_write_and_another_server_can_start_from_it()
    {
        await using TestServer server = await StartAsync();
        Zxid created = await CreateAsync(server, "/kept");
        (Zxid zxid, byte[] file) = await server.Host.SnapshotAsync();
        Assert.Equal(created, zxid);
        Assert.Equal(file, (await server.Host.SnapshotAsync()).File);

        Directory.CreateDirectory(_other.Combine("version-2"));
        await File.WriteAllBytesAsync(
            Path.Combine(_other.Path, "version-2", DataFileName.Snapshot(zxid)), file, TestContext.Current.CancellationToken);
        await using TestServer copy = await StartAsync(_other);
        Assert.Equal(["kept", "zookeeper"], await ChildrenAsync(copy));
    }

    [Fact]
    public async Task A_restore_replaces_the_tree_ends_all_sessions_and_survives_a_kill()
    {
        await using TestServer server = await StartAsync();
        using RawClient holder = await server.ConnectAsync();
        await holder.CreateAsync("/kept", [1]);
        await holder.CreateAsync("/lock", [], CreateMode.Ephemeral);
        (_, byte[] file) = await server.Host.SnapshotAsync();
        await holder.CreateAsync("/later", []);

        await server.Host.RestoreAsync(file);
        Assert.Null(await holder.ReadReplyAsync());
        using (RawClient back = await RawClient.ConnectAsync(server.Endpoint, 30_000, holder.Session.SessionId, holder.Session.Password))
            Assert.Equal(0, back.Session.SessionId);
        await EndHoldAsync(server, Hold);
        await CreateAsync(server, "/after");
        Assert.Equal(["after", "kept", "zookeeper"], await ChildrenAsync(server));

        await KillAsync(server);
        await using TestServer restarted = await StartAsync();
        Assert.Equal(["after", "kept", "zookeeper"], await ChildrenAsync(restarted));
    }

    [Fact]
    public async Task Restore_blocks_new_sessions_for_the_longest_session_timeout_even_across_a_restart()
    {
        await using TestServer server = await StartAsync();
        await server.Host.RestoreAsync((await server.Host.SnapshotAsync()).File);
        _time.Advance(Hold - TimeSpan.FromMilliseconds(1));
        Assert.False(await server.OpensSessionAsync());
        Assert.Contains(server.Log, static line => line.Contains("after a restore, no session is opened", StringComparison.Ordinal));

        await KillAsync(server);
        await using TestServer restarted = await StartAsync();
        Assert.False(await restarted.OpensSessionAsync());
        _time.Advance(Hold - TimeSpan.FromMilliseconds(1));
        Assert.False(await restarted.OpensSessionAsync());
        await EndHoldAsync(restarted, TimeSpan.FromMilliseconds(1));
    }

    [Fact]
    public async Task Client_cannot_resume_the_placeholder_session_that_blocks_new_sessions_after_a_restore()
    {
        await using TestServer server = await StartAsync();
        await server.Host.RestoreAsync((await server.Host.SnapshotAsync()).File);

        await Assert.ThrowsAnyAsync<IOException>(() => RawClient.ConnectAsync(server.Endpoint, 30_000, RestoreHold.SessionId, new byte[16]));
    }

    [Fact]
    public async Task Restore_blocks_new_sessions_for_the_backups_longest_session_timeout_even_if_it_exceeds_the_servers_maximum()
    {
        await using TestServer source = await StartAsync(_other);
        using RawClient holder = await source.ConnectAsync(60_000);
        await using TestServer server = await StartAsync(configure: static options => options.MaxSessionTimeout = TimeSpan.FromSeconds(5));

        await server.Host.RestoreAsync((await source.Host.SnapshotAsync()).File);
        _time.Advance(TimeSpan.FromSeconds(59));
        Assert.False(await server.OpensSessionAsync());
        await EndHoldAsync(server, TimeSpan.FromSeconds(1));
    }

    [Fact]
    public async Task Fencing_tokens_increase_when_the_same_backup_is_restored_again_even_on_an_empty_disk()
    {
        await using TestServer server = await StartAsync();
        await using TestServer replacement = await StartAsync(_other);
        (_, byte[] file) = await server.Host.SnapshotAsync();
        Zxid token = await CreateAsync(server, "/lock");
        foreach (TestServer target in new[] { server, server, replacement })
        {
            await target.Host.RestoreAsync(file);
            await EndHoldAsync(target, Hold);
            Zxid next = await CreateAsync(target, "/lock");
            Assert.True(next.Epoch > token.Epoch, $"{next} follows {token}");
            token = next;
        }

        _time.WallClockError = TimeSpan.FromDays(-3650);
        Assert.True(await replacement.Host.RestoreAsync(file) > token);
    }

    [Fact]
    public async Task Restore_refuses_a_truncated_or_damaged_backup_file_and_changes_nothing()
    {
        await using TestServer server = await StartAsync();
        (_, byte[] file) = await server.Host.SnapshotAsync();
        using RawClient client = await server.ConnectAsync();
        await client.CreateAsync("/later", [1]);
        string[] files = Files();

        List<byte[]> invalid = [[.. file, (byte)'\n'], file[..^1], file[..^13]];
        for (int at = 0; at < file.Length - 40; at += 13)
            invalid.Add(file[..at]);
        for (int at = 0; at < file.Length; at += 11)
            invalid.Add([.. file[..at], (byte)(file[at] ^ 0x40), .. file[(at + 1)..]]);
        foreach (byte[] upload in invalid)
            await AssertRefusedAsync(server, upload, BackupFailure.InvalidSnapshot, "Nothing was restored");
        await AssertRefusedAsync(server, [0x1F, 0x8B, .. file], BackupFailure.InvalidSnapshot, "must be decompressed");

        Assert.Equal(files, Files());
        Assert.Equal([1], await client.ReadAsync("/later"));
        Assert.True(await server.OpensSessionAsync());
    }

    [Fact]
    public async Task Restore_refuses_a_snapshot_that_exceeds_the_memory_limit()
    {
        await using TestServer source = await StartAsync(_other);
        using RawClient client = await source.ConnectAsync();
        await client.CreateAsync("/large", new byte[200_000]);
        await using TestServer server = await StartAsync(configure: static options => options.MemoryLimit = 1 << 20);

        await AssertRefusedAsync(server, (await source.Host.SnapshotAsync()).File, BackupFailure.InvalidSnapshot, "memoryLimitInKb");
    }

    [Fact]
    public async Task Snapshot_of_a_tree_that_uses_the_memory_reserve_is_restored()
    {
        await using TestServer server = await StartAsync(configure: static options => options.MemoryLimit = 1 << 20);
        using RawClient client = await server.ConnectAsync();
        Assert.Equal(ErrorCode.Ok, (await client.CreateAsync("/large", new byte[128_000])).Header.Error);
        for (int i = 0; i < 3; i++)
            Assert.Equal(ErrorCode.Ok, (await client.CreateAsync($"/lock{i}", new byte[3000], CreateMode.Ephemeral)).Header.Error);

        (Zxid taken, byte[] file) = await server.Host.SnapshotAsync();
        Assert.True(await server.Host.RestoreAsync(file) > taken);
    }

    [Fact]
    public async Task Snapshot_and_restore_fail_on_a_full_disk_and_the_server_keeps_its_data()
    {
        LinuxOnly.Require();
        FailingDisk disk = new();
        await using TestServer server = await StartAsync(disk: disk);
        (_, byte[] file) = await server.Host.SnapshotAsync();
        await CreateAsync(server, "/later");
        disk.Calling = static (call, path) =>
        {
            if (path.Contains("tmp-snapshot", StringComparison.Ordinal) && !path.EndsWith("upload", StringComparison.Ordinal))
                throw new DiskException(call, path, 28, "No space left on device");
        };

        await AssertRefusedAsync(server, file, BackupFailure.Unavailable, "The disk is full");
        BackupException rejection = await Assert.ThrowsAsync<BackupException>(server.Host.SnapshotAsync);
        Assert.Contains("The disk is full", rejection.Message, StringComparison.Ordinal);

        disk.Calling = null;
        Assert.Equal(await CreateAsync(server, "/after"), (await server.Host.SnapshotAsync()).Zxid);
        Assert.Equal(["after", "later", "zookeeper"], await ChildrenAsync(server));
    }

    [Fact]
    public async Task Writes_in_flight_are_not_applied_to_the_restored_tree()
    {
        await using TestServer server = await StartAsync();
        (_, byte[] file) = await server.Host.SnapshotAsync();
        using RawClient writer = await server.ConnectAsync();
        TaskCompletionSource writing = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Task writes = Task.Run(WriteUntilDisconnectedAsync, TestContext.Current.CancellationToken);
        await writing.Task.WaitAsync(Hang.Limit, TestContext.Current.CancellationToken);

        await server.Host.RestoreAsync(file);
        await writes;
        await EndHoldAsync(server, Hold);
        Assert.Equal(["zookeeper"], await ChildrenAsync(server));

        async Task WriteUntilDisconnectedAsync()
        {
            try
            {
                do
                {
                    await writer.SendAsync(OpCode.Create, RawRequests.Create("/n", [], CreateMode.PersistentSequential));
                    writing.TrySetResult();
                }
                while (writer.LastXid < 20 || await writer.ReadReplyAsync() is not null);
            }
            catch (Exception e) when (e is IOException or SocketException)
            {
                // The restore has closed the connection.
            }
        }
    }

    [Fact]
    public async Task Data_directory_of_a_former_member_can_be_opened_as_a_member_again_after_a_restore()
    {
        Zxid restored;
        await using (TestServer server = await StartAsync())
        {
            EpochFiles.Open(PhysicalDisk.Instance, _directory.Combine("version-2"), Zxid.Zero);
            restored = await server.Host.RestoreAsync((await server.Host.SnapshotAsync()).File);
        }

        using MemberStore store = MemberStore.Open(PhysicalDisk.Instance, new StorageOptions { DataDirectory = _directory.Path });
        Assert.Equal(restored.Epoch, store.CurrentEpoch);
    }

    private static async Task AssertRefusedAsync(TestServer server, byte[] upload, BackupFailure failure, string message)
    {
        BackupException rejection = await Assert.ThrowsAsync<BackupException>(() => server.Host.RestoreAsync(upload));
        Assert.Equal(failure, rejection.Failure);
        Assert.Contains(message, rejection.Message, StringComparison.Ordinal);
    }

    private static async Task<Zxid> CreateAsync(TestServer server, string path)
    {
        using RawClient client = await server.ConnectAsync();
        RawReply reply = await client.CreateAsync(path, []);
        Assert.Equal(ErrorCode.Ok, reply.Header.Error);
        return new Zxid(reply.Header.Zxid);
    }

    private static async Task<string[]> ChildrenAsync(TestServer server)
    {
        using RawClient client = await server.ConnectAsync();
        RawReply reply = await client.CallAsync(OpCode.GetChildren, new GetChildrenRequest("/", Watch: false));
        return [.. reply.As<GetChildrenResponse>().Children!.Order(StringComparer.Ordinal)!];
    }

    private static Task KillAsync(TestServer server)
    {
        server.ExpectsFault = true;
        return server.Host.KillAsync();
    }

    /// <summary>
    /// Advances the clock until the server accepts new sessions after a restore. A placeholder session blocks them until the first tick
    /// after its timeout.
    /// </summary>
    private Task EndHoldAsync(TestServer server, TimeSpan remaining)
    {
        _time.Advance(remaining + TestServer.Options(_directory.Path).TickTime);
        return Eventually.HoldsAsync(
            server.OpensSessionAsync, Hang.Limit, static () => "the hold did not end", TestContext.Current.CancellationToken);
    }

    private string[] Files() =>
    [
        .. new DirectoryInfo(_directory.Path).GetFiles("*", SearchOption.AllDirectories)
            .Select(static file => string.Create(CultureInfo.InvariantCulture, $"{file.Name} {file.Length}"))
            .Order(StringComparer.Ordinal),
    ];

    private Task<TestServer> StartAsync(TempDirectory? directory = null, Action<CoordinationServerOptions>? configure = null, IDisk? disk = null)
    {
        CoordinationServerOptions options = TestServer.Options((directory ?? _directory).Path);
        configure?.Invoke(options);
        return TestServer.StartAsync(options, disk, _time);
    }

    /// <summary>A clock whose wall time can jump while its timestamps stay monotonic.</summary>
    private sealed class SteppedTime() : FakeTimeProvider(new DateTimeOffset(2026, 1, 1, 0, 0, 0, TimeSpan.Zero))
    {
        public TimeSpan WallClockError { get; set; }

        public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + WallClockError;

        public override long GetTimestamp() => base.GetUtcNow().Ticks;
    }
}
