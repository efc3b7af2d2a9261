using System.Text.Json;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Server.Consensus.Integrity;
using Coordination.Server.Runtime.Backup;
using Coordination.Server.Storage;
using Coordination.Server.Tree;
using Coordination.Testing;

namespace Coordination.Cli.Tests.Backups;

/// <summary>Tests a full restore in which the operator repeats, mistypes or omits a step.</summary>
public sealed class RestoreMistakeTests : IAsyncLifetime
{
    private readonly TestTool _tool = new();

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public ValueTask DisposeAsync() => _tool.DisposeAsync();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Restoring_an_earlier_state_keeps_later_certificate_revocations(bool overwrites)
    {
        string entry = $"/zookeeper/revoked/{new string('a', 64)}";
        ServerProcessOptions options = new()
        {
            DataDirectory = _tool.Directory.Combine("data"),
            Configuration = new Dictionary<string, string> { ["DigestAuthenticationProvider.superDigest"] = DigestIdentity.Create("super", "pw") },
        };
        await using (CoordinationProcess server = await CoordinationProcess.StartAsync(options, Cancellation))
        {
            using RawClient admin = await RawClient.ConnectAsync(System.Net.IPEndPoint.Parse(server.ConnectionString), 30_000);
            await admin.CallAsync(OpCode.Auth, new AuthPacket(0, "digest", "super:pw"u8.ToArray()));
            foreach (string path in (string[])["/zookeeper/revoked", entry, "/later"])
                await admin.CallAsync(OpCode.Create, new CreateRequest(path, [], Acl.Open, CreateMode.Persistent));
        }

        string[] restore = overwrites
            ? ["restore", WriteRestoredSnapshot("old", TimeSpan.FromDays(2)), "--data-dir", "data", "--overwrite", "--json"]
            : ["restore", "data", "--to", "1", "--data-dir", "new", "--json"];
        string snapshot = (await _tool.SucceedAsync(restore)).Json.GetProperty("snapshot").GetString()!;

        DataTree tree = BackupFile.Load(PhysicalDisk.Instance, snapshot).State.Tree;
        Assert.NotNull(tree.Find(entry));
        Assert.Null(tree.Find("/later"));
        await _tool.SucceedAsync("restore", snapshot, "--join", "--data-dir", "second");
    }

    [Fact]
    public async Task Restore_with_the_join_option_is_refused_if_it_would_lower_the_zxid_of_a_standalone_server()
    {
        string snapshot = WriteRestoredSnapshot("used", TimeSpan.Zero);
        EmbeddedServerOptions options = new() { DataDirectory = _tool.Directory.Combine("used"), MaxSessionTimeout = TimeSpan.FromSeconds(1) };
        await using (await EmbeddedServer.StartAsync(options, Cancellation))
        {
            await Eventually.HoldsAsync(
                () => Directory.GetFiles(Path.GetDirectoryName(snapshot)!, "log.*").Length > 0, static () => "the hold did not end");
        }

        (await _tool.RunAsync("restore", snapshot, "--join", "--data-dir", "used", "--overwrite")).Expect(ExitCodes.Conflict, "go backwards");
    }

    [Fact]
    public async Task Restore_with_the_join_option_rejects_a_snapshot_written_by_a_restore_more_than_a_day_ago()
    {
        string snapshot = WriteRestoredSnapshot("old", TimeSpan.FromDays(2));

        (await _tool.RunAsync("restore", snapshot, "--join", "--data-dir", "new")).Expect(ExitCodes.Usage, "more than a day");
        JsonElement result = (await _tool.SucceedAsync("restore", snapshot, "--data-dir", "new", "--json")).Json;

        Assert.True(result.GetProperty("epoch").GetInt32() > new Zxid(Convert.ToInt64(Path.GetExtension(snapshot)[1..], 16)).Epoch);
    }

    [Fact]
    public async Task Restoring_the_newest_state_fails_if_the_log_lacks_committed_transactions()
    {
        long last = await WriteHistoryAsync("data");
        new CommitRecordFile(PhysicalDisk.Instance, Storage("data")).Replace(CommitRecord.None with { Committed = new Zxid(last + 100) });

        (await _tool.RunAsync("restore", "data", "--data-dir", "new")).Expect(ExitCodes.DataRefused, "had committed");
        await _tool.SucceedAsync("restore", "data", "--data-dir", "new", "--to", $"{last}");
    }

    [Fact]
    public async Task Repeating_a_restore_with_the_join_option_does_not_modify_the_old_data_saved_by_the_first_restore()
    {
        long last = await WriteHistoryAsync("data");
        new CommitRecordFile(PhysicalDisk.Instance, Storage("data")).Replace(CommitRecord.None with { Committed = new Zxid(last) });
        string[] join = ["restore", WriteRestoredSnapshot("first", TimeSpan.Zero), "--join", "--data-dir", "data", "--overwrite", "--json"];

        string previous = (await _tool.SucceedAsync(join)).Json.GetProperty("movedAside")[0].GetString()!;
        await _tool.SucceedAsync(join);

        Assert.Equal(new Zxid(last), new CommitRecordFile(PhysicalDisk.Instance, Storage(previous)).TryRead()?.Committed);
    }

    [Fact]
    public async Task Repeating_an_in_place_restore_fails_and_names_the_directory_with_the_original_data()
    {
        string[] restore = ["restore", "data", "--to", $"{await WriteHistoryAsync("data")}", "--data-dir", "data", "--overwrite", "--json"];
        string previous = (await _tool.SucceedAsync(restore)).Json.GetProperty("movedAside")[0].GetString()!;

        (await _tool.RunAsync(restore)).Expect(ExitCodes.Usage, previous);
        await File.WriteAllBytesAsync(Path.Combine(Storage("data").LogFiles, "log.7fffffff00000001"), [], Cancellation);
        (await _tool.RunAsync(restore)).Expect(ExitCodes.Usage, previous);
    }

    [Fact]
    public async Task Restore_reports_a_mistyped_directory_and_an_omitted_log_directory()
    {
        await WriteHistoryAsync("data", "logs");
        string[] restore = ["restore", "data", "--log-dir", "logs", "--overwrite", "--data-dir"];

        (await _tool.RunAsync([.. restore, "dtaa"])).Expect(ExitCodes.Success, "had no data to replace");
        (await _tool.RunAsync([.. restore, "data"])).Expect(ExitCodes.Success, "If this member has a dataLogDir");
    }

    private StorageOptions Storage(string name) => new() { DataDirectory = _tool.Directory.Combine(name) };

    /// <summary>Creates a data directory that contains one znode, and returns that znode's czxid.</summary>
    private async Task<long> WriteHistoryAsync(string data, string? logs = null)
    {
        EmbeddedServerOptions options = new()
        {
            DataDirectory = _tool.Directory.Combine(data),
            Configure = server => server.DataLogDirectory = logs is null ? null : _tool.Directory.Combine(logs),
        };
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(options, Cancellation);
        await using CoordinationClient client = CoordinationClient.Create(
            server.ConnectionString, static client => client.SessionTimeout = client.ConnectTimeout = client.OperationTimeout = Hang.Limit);
        return (await client.CreateAsync("/key", cancellationToken: Cancellation)).Stat.Czxid;
    }

    /// <summary>Simulates a restore that ran <paramref name="age"/> ago, and returns the path of its snapshot.</summary>
    private string WriteRestoredSnapshot(string name, TimeSpan age)
    {
        long time = (DateTimeOffset.UtcNow - age).ToUnixTimeMilliseconds();
        Server.Replication.RecoveredState state = RestoredState.Create(new DataTree(), RestoreEpoch.Choose(0, time), 0, time);
        using RestoreTarget target = new(PhysicalDisk.Instance, Storage(name));
        target.Prepare(state);
        target.Commit(state);
        return Path.Combine(Storage(name).SnapshotFiles, DataFileName.Snapshot(state.LastZxid));
    }
}
