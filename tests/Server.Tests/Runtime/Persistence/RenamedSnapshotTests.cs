using Coordination.Protocol;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Peers;
using Coordination.Server.Runtime.Persistence;
using Coordination.Server.Storage;
using Coordination.Server.Tests.Hosting;
using Coordination.Testing;

namespace Coordination.Server.Tests.Runtime.Persistence;

/// <summary>Snapshots from before ZooKeeper 3.6 have no digest, so only the log can confirm the zxid in their file name.</summary>
public sealed class RenamedSnapshotTests : IDisposable
{
    /// <summary>The length of the digest block and the checksum after it.</summary>
    private const int DigestLength = 33;

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("", true)]
    [InlineData("/c", true)]
    [InlineData("/b", false)]
    public async Task Snapshot_renamed_to_a_later_zxid_is_refused_if_it_lacks_a_logged_znode(string deleted, bool isRefused)
    {
        long named = await WriteAsync(deleted);
        Rename(named);
        if (!isRefused)
        {
            // The znode was later deleted, so this snapshot is a valid Apache fuzzy snapshot.
            await using TestServer server = await TestServer.StartAsync(TestServer.Options(_directory.Path));
            return;
        }

        DataDirectoryException rejection = await Assert.ThrowsAsync<DataDirectoryException>(
            () => TestServer.StartAsync(TestServer.Options(_directory.Path)));
        Assert.Contains($"snapshot.{named:x}", rejection.Message, StringComparison.Ordinal);
        Assert.Contains("its original name", rejection.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Snapshot_without_a_digest_loads_if_its_file_was_not_renamed()
    {
        await WriteAsync("");
        Rename(0);
        await using TestServer server = await TestServer.StartAsync(TestServer.Options(_directory.Path));
        using RawClient client = await server.ConnectAsync();
        Assert.Equal([2], await client.ReadAsync("/b"));
        Assert.Equal([3], await client.ReadAsync("/c"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Snapshot_renamed_to_an_earlier_zxid_is_refused_if_the_log_ends_before_its_real_zxid(bool hasLog)
    {
        long last = await WriteAsync("");
        string versions = _directory.Combine("version-2");
        string taken = Snapshot();
        string renamed = Path.Combine(versions, $"snapshot.{last - 1:x}");
        File.Move(taken, renamed);
        File.Delete(Path.Combine(versions, "snapshot.0"));
        if (hasLog)
        {
            // Later transactions are replayed onto a tree that already has them, as after an Apache fuzzy snapshot.
            await using TestServer server = await TestServer.StartAsync(TestServer.Options(_directory.Path));
            using RawClient client = await server.ConnectAsync();
            Assert.Equal([3], await client.ReadAsync("/c"));
            string metrics = await FourLetterWord.SendCommandAsync(server.Host.Endpoint.Port, "mntr", TestContext.Current.CancellationToken);
            Assert.Contains("zk_digest_mismatches_count\t0\n", metrics, StringComparison.Ordinal);
            return;
        }

        // ZooKeeper does not record its newest log.
        File.Delete(Path.Combine(versions, "newestLog"));
        foreach (string log in Directory.GetFiles(versions, "log*"))
            File.Delete(log);
        DataDirectoryException rejection = await Assert.ThrowsAsync<DataDirectoryException>(
            () => TestServer.StartAsync(TestServer.Options(_directory.Path)));
        Assert.Contains(renamed, rejection.Message, StringComparison.Ordinal);
        Assert.Contains(Path.GetFileName(taken), rejection.Message, StringComparison.Ordinal);
        File.Move(renamed, taken);
        await using (await TestServer.StartAsync(TestServer.Options(_directory.Path)))
        {
            // The snapshot loads under its original name.
        }
    }

    /// <summary>Writes a snapshot of the latest state and returns its path.</summary>
    private string Snapshot()
    {
        using StorageEngine engine = StorageEngine.Open(PhysicalDisk.Instance, new StorageOptions { DataDirectory = _directory.Path });
        RecoveredState state = StateRebuild.Run(engine.Recovery, out _);
        using SnapshotFileWriter file = engine.BeginSnapshot(state.LastZxid);
        new ReceivedState(state).WriteTo(file);
        return Path.Combine(_directory.Combine("version-2"), DataFileName.Snapshot(state.LastZxid));
    }

    /// <summary>Writes the initial snapshot and a log.</summary>
    /// <returns>The zxid that created /b.</returns>
    private async Task<long> WriteAsync(string deleted)
    {
        await using TestServer server = await TestServer.StartAsync(TestServer.Options(_directory.Path));
        using RawClient client = await server.ConnectAsync();
        Assert.Equal(ErrorCode.Ok, (await client.CreateAsync("/a", [1])).Header.Error);
        long named = (await client.CreateAsync("/b", [2])).Header.Zxid;
        Assert.Equal(ErrorCode.Ok, (await client.CreateAsync("/c", [3])).Header.Error);
        if (deleted.Length > 0)
            Assert.Equal(ErrorCode.Ok, (await client.CallAsync(OpCode.Delete, new DeleteRequest(deleted, -1))).Header.Error);
        return named;
    }

    private void Rename(long zxid)
    {
        string versions = _directory.Combine("version-2");
        string first = Path.Combine(versions, "snapshot.0");
        byte[] bytes = File.ReadAllBytes(first);
        File.Delete(first);
        File.WriteAllBytes(Path.Combine(versions, $"snapshot.{zxid:x}"), bytes[..^DigestLength]);
    }
}
