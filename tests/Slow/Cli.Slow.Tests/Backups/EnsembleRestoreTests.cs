using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;

namespace Coordination.Cli.Tests.Backups;

/// <summary>Tests backups and restores of a three-member ensemble on the real clock.</summary>
public sealed class EnsembleRestoreTests : IAsyncLifetime
{
    private const string Password = "secret";

    private readonly TestTool _tool = new();
    private readonly MemberLog _log = new();
    private EmbeddedEnsemble _ensemble = null!;
    private TimeSpan _maxSessionTimeout = TimeSpan.FromMinutes(1);

    private string[] AllDirectories => [.. _ensemble.Members.SelectMany(static member => (string[])["--data-dir", member.DataDirectory]), "--overwrite"];

    public async ValueTask InitializeAsync()
    {
        (_tool.Variables["COORDINATION_USER"], _tool.Variables["COORDINATION_PASSWORD"]) = ("super", Password);
        EmbeddedEnsembleOptions options = new() { InitLimit = 150, SyncLimit = 150, LoggerFactory = _log, Configure = Configure };
        _ensemble = await EmbeddedEnsemble.StartAsync(3, options, Cancellation);
    }

    public async ValueTask DisposeAsync()
    {
        await _tool.DisposeAsync();
        await _ensemble.DisposeAsync();
        _log.Dispose();
    }

    [Fact]
    public async Task A_subtree_can_be_restored_from_a_running_member_while_it_writes_and_purges_files()
    {
        await using CoordinationClient client = Connect();
        await client.CreateAsync("/load", cancellationToken: Cancellation);
        await client.CreateAsync("/app/key", new byte[] { 1 }, new CreateOptions { CreateParents = true, PersistentParents = true }, Cancellation);
        using CancellationTokenSource loading = CancellationTokenSource.CreateLinkedTokenSource(Cancellation);
        Task<int[]> load = Task.WhenAll(Enumerable.Range(0, 8).Select(_ => LoadAsync(client, loading.Token)));

        // These writes would cause the files needed for the restore to be purged, if files were not also retained by age.
        await AfterMoreWritesAsync(client);
        DateTimeOffset before = DateTimeOffset.UtcNow;
        await AfterMoreWritesAsync(client);
        await client.DeleteAsync("/app/key", cancellationToken: Cancellation);
        await client.DeleteAsync("/app", cancellationToken: Cancellation);
        await AfterMoreWritesAsync(client);

        string[] connection = ["--server", _ensemble.ConnectionString];
        await _tool.SucceedAsync(["restore", _ensemble.Leader!.DataDirectory, "--to", $"{before:O}", "--subtree", "/app", .. connection]);
        for (int i = 0; i < 9; i++)
            await _tool.SucceedAsync(["restore", _ensemble.Members[i % 3].DataDirectory, "--subtree", "/load", "--dry-run", .. connection]);

        await loading.CancelAsync();
        int written = (await load).Sum();
        await client.SyncAsync("/", Cancellation);
        Assert.Equal([1], (await client.TryGetAsync("/app/key", Cancellation))!.Data.ToArray());
        Assert.Equal(written, (await client.TryGetAsync("/load", Cancellation))!.Stat.Version);
    }

    [Fact]
    [Trait("Category", "Gate")]
    public async Task Each_restore_of_the_same_backup_makes_fencing_tokens_increase_and_tells_clients_that_history_was_reset()
    {
        // After a restore, the servers refuse new sessions until the longest session timeout in the backup has passed, so use a short
        // timeout. Such a short session can expire on a busy machine, so the test retries every call.
        _maxSessionTimeout = TimeSpan.FromSeconds(2);
        await using CoordinationClient client = Connect(_maxSessionTimeout);
        await SetAsync(client, 1);
        await BackUpAsync();
        long token = await SetAsync(client, 2);
        ConcurrentQueue<SessionChange> changes = new();
        using IDisposable subscription = client.SessionChanges.Subscribe(changes.Enqueue);
        int Resets() => changes.Where(static change => change.Session.HistoryWasReset).DistinctBy(static change => change.Session.Id).Count();

        for (int round = 1; round <= 2; round++)
        {
            await StopAllAsync();
            await _tool.SucceedAsync(["restore", "backup.gz", .. AllDirectories]);
            await StartAsync(1, 2, 3);
            await Eventually.HoldsAsync(() => Resets() == round, static () => "the client did not report the restore");
            Assert.Equal([1], (await RepeatAsync(() => client.TryGetAsync("/key", Cancellation)))!.Data.ToArray());
            Assert.True(await SetAsync(client, 3) > token);

            // These leadership transfers raise the epoch faster than the clock advances, because each election takes only milliseconds.
            for (int i = 0; round == 1 && i < 6; i++)
                await _ensemble.TransferLeadershipAsync(((await _ensemble.WaitForLeaderAsync(Cancellation)).Id % 3) + 1, Cancellation);
            token = await SetAsync(client, 4);

            // A restore on a new machine sees no old data, so it derives its epoch from the clock. That epoch must still be higher.
            await _tool.SucceedAsync("restore", "backup.gz", "--data-dir", $"elsewhere{round}", "--skip-running-check");
            Assert.True(Directory.GetFiles(_tool.Directory.Combine($"elsewhere{round}/version-2"), "snapshot.*") is [var snapshot]
                && Convert.ToInt64(Path.GetExtension(snapshot)[1..], 16) > token);
        }

        // An ordinary session expiry after an election must not be reported as a history reset.
        await _ensemble.TransferLeadershipAsync(((await _ensemble.WaitForLeaderAsync(Cancellation)).Id % 3) + 1, Cancellation);
        await _ensemble.ExpireSessionAsync(client.Session.Id, Cancellation);
        await SetAsync(client, 5);
        Assert.False(client.Session.HistoryWasReset);
    }

    [Fact]
    public async Task After_a_restore_a_member_with_old_data_is_rejected_and_an_empty_member_also_blocks_new_sessions_for_a_time()
    {
        await using (CoordinationClient client = Connect())
            await SetAsync(client, 1);
        await BackUpAsync();
        string[] restore = ["restore", "backup.gz", "--data-dir", _ensemble[1].DataDirectory, "--hold", "1h", "--json"];
        (await _tool.RunAsync(restore)).Expect(ExitCodes.Conflict, "already has data");
        (await _tool.RunAsync([.. restore, "--overwrite"])).Expect(ExitCodes.Conflict, "A server is running at");
        (await _tool.RunAsync([.. restore, "--overwrite", "--skip-running-check"])).Expect(ExitCodes.DirectoryLocked);

        await StopAllAsync();
        JsonElement first = (await _tool.SucceedAsync([.. restore, "--overwrite"])).Json;
        string[] second = ["restore", first.GetProperty("snapshot").GetString()!, "--data-dir", _ensemble[2].DataDirectory, "--overwrite", "--json"];
        (await _tool.RunAsync(second)).Expect(ExitCodes.Usage, "add --join");
        Assert.Equal(first.GetProperty("identity").GetString(), (await _tool.SucceedAsync([.. second, "--join"])).Json.GetProperty("identity").GetString());

        await StartAsync(1, 2);
        await _ensemble.RestartAsync(3, Cancellation);
        await Eventually.HoldsAsync(() => _log.ToString().Contains("it has data of ensemble", StringComparison.Ordinal), _log.ToString);
        Assert.Equal(EmbeddedMemberState.Looking, _ensemble[3].State);

        // After a restore, new sessions are refused for a time (the restore hold). An empty member learns of the hold from the leader, and
        // still enforces it after becoming the leader itself.
        await _ensemble.StopAsync(3, Cancellation);
        Directory.Delete(Path.Combine(_ensemble[3].DataDirectory, "version-2"), recursive: true);
        await StartAsync(3);
        await AssertHeldAsync();
        await _ensemble.TransferLeadershipAsync(3, Cancellation);
        await AssertHeldAsync();
        await StopAllAsync();
        await StartAsync(1, 2, 3);
        await AssertHeldAsync();
    }

    private void Configure(long id, CoordinationServerOptions options)
    {
        options.Ensemble.HeartbeatTimeout = TimeSpan.FromSeconds(20);
        options.MaxSessionTimeout = _maxSessionTimeout;
        options.SnapshotEvery = 100;
        options.LogPreallocation = 64 << 10;
        options.HistoryRetention = TimeSpan.FromHours(1);
        options.DiskReserve = 0;
        options.Admin.Port = 0;
        options.Security.SuperDigest = DigestIdentity.Create("super", Password);
    }

    private CoordinationClient Connect(TimeSpan? sessionTimeout = null) => CoordinationClient.Create(_ensemble.ConnectionString, options =>
        (options.SessionTimeout, options.OperationTimeout) = (sessionTimeout ?? Hang.Limit, Hang.Limit));

    private Task<CommandResult> BackUpAsync() =>
        _tool.SucceedAsync("backup", "backup.gz", "--admin", $"http://{_ensemble.Leader!.Host!.Http!.AdminEndpoint}");

    private async Task StopAllAsync()
    {
        foreach (EmbeddedMember member in _ensemble.Members)
            await _ensemble.KillAsync(member.Id);
    }

    private async Task StartAsync(params long[] ids)
    {
        foreach (long id in ids)
            await _ensemble.RestartAsync(id, Cancellation);
        foreach (long id in ids)
            await _ensemble.WaitForMemberAsync(id, Cancellation).AsTask().WaitAsync(Hang.Limit, Cancellation);
    }

    private async Task AssertHeldAsync()
    {
        foreach (EmbeddedMember member in _ensemble.Members)
        {
            await _ensemble.WaitForMemberAsync(member.Id, Cancellation);
            Exception? rejection = await Record.ExceptionAsync(
                async () => (await RawClient.ConnectAsync(IPEndPoint.Parse(member.ConnectionString), 60_000)).Dispose());
            Assert.True(rejection is IOException or SocketException, $"Member {member.Id} did not refuse a session: {rejection}");
        }
    }

    private static async Task<int> LoadAsync(CoordinationClient client, CancellationToken end)
    {
        int count = 0;
        for (; !end.IsCancellationRequested; count++)
            await client.SetAsync("/load", new byte[100], cancellationToken: Cancellation);
        return count;
    }

    private static async Task AfterMoreWritesAsync(CoordinationClient client)
    {
        int target = (await client.TryGetAsync("/load", Cancellation))!.Stat.Version + 600;
        await Eventually.HoldsAsync(
            async () => (await client.TryGetAsync("/load", Cancellation))!.Stat.Version >= target, static () => "the load stalled");
    }

    /// <summary>Writes the key and returns the zxid of the write, which a lock would use as its fencing token.</summary>
    private static async Task<long> SetAsync(CoordinationClient client, byte value) =>
        (await RepeatAsync(() => client.CreateOrSetAsync("/key", new[] { value }, Cancellation))).Mzxid;

    private static async Task<T> RepeatAsync<T>(Func<ValueTask<T>> call)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                return await call();
            }
            catch (CoordinationException e) when (attempt < 20 && e is OutcomeUnknownException or ConnectionUnavailableException)
            {
                // The session was lost.
            }
        }
    }
}
