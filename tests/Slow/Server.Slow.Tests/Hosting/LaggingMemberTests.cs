using System.Net;
using Coordination.Protocol;
using Coordination.Server.Storage;
using Coordination.Testing;

namespace Coordination.Server.Tests.Hosting;

/// <summary>While one member is down, the others write more transactions than their in-memory history and snapshots cover.</summary>
public sealed class LaggingMemberTests(ITestOutputHelper output) : IDisposable
{
    private const int ValueSize = 100_000;

    private readonly MemberLog _log = new();

    public void Dispose()
    {
        output.WriteLine(_log.ToString());
        _log.Dispose();
    }

    [Theory]
    [InlineData(64L << 20, "Diff from")]
    [InlineData(0, "Snapshot from")]
    public async Task A_lagging_member_catches_up_from_the_log_only_if_the_log_it_missed_is_within_MaxLogForLagging(long budget, string way)
    {
        LinuxOnly.Require();
        await using EmbeddedEnsemble ensemble = await EmbeddedEnsemble.StartAsync(
            3,
            new EmbeddedEnsembleOptions
            {
                LoggerFactory = _log,

                // Use long timeouts, because the quorum depends on one follower while both running members write snapshots constantly.
                SyncLimit = 150,
                InitLimit = 300,
                Configure = (_, options) => (options.SnapshotEvery, options.Ensemble.MaxLogForLagging) = (10, budget),
            },
            TestContext.Current.CancellationToken);
        EmbeddedMember leader = ensemble.Leader!;
        EmbeddedMember follower = ensemble.Members.First(member => member != leader);
        using RawClient client = await RawClient.ConnectAsync(IPEndPoint.Parse(leader.ConnectionString), 30_000);
        await WriteAsync(client, "before", 60);
        await ensemble.StopAsync(follower.Id);
        Zxid last = new((await leader.GetFiguresAsync(TestContext.Current.CancellationToken)).LastZxid);

        await WriteAsync(client, "meanwhile", 100);
        for (int i = 0; !HasPassed(leader, last, isPurged: budget == 0); i++)
            await WriteAsync(client, $"wait{i}-", 1, size: 10);

        int before = _log.ToString().Length;
        await ensemble.RestartAsync(follower.Id);
        await ensemble.WaitForMemberAsync(follower.Id).AsTask().WaitAsync(Hang.Limit, TestContext.Current.CancellationToken);
        string logged = _log.ToString()[before..];
        int asked = logged.IndexOf("AskFiles from", StringComparison.Ordinal);
        Assert.True(asked >= 0, "The missed transactions were still in memory.");
        Assert.Contains(way, logged[asked..], StringComparison.Ordinal);

        using RawClient reader = await RawClient.ConnectAsync(IPEndPoint.Parse(follower.ConnectionString), 30_000);
        await reader.CallAsync(OpCode.Sync, new SyncRequest("/"));
        Assert.Equal(ValueSize, (await reader.ReadAsync("/meanwhile99"))!.Length);
    }

    /// <summary>
    /// Whether all retained snapshots are newer than the log file that contains <paramref name="last"/>. With <paramref name="isPurged"/>,
    /// that file must also have been purged.
    /// </summary>
    private static bool HasPassed(EmbeddedMember member, Zxid last, bool isPurged)
    {
        List<Zxid> snapshots = [];
        List<Zxid> logs = [];
        foreach (string file in Directory.EnumerateFiles(Path.Combine(member.DataDirectory, DataFileName.FormatDirectory)))
        {
            if (DataFileName.TryParseSnapshot(Path.GetFileName(file), out Zxid of, out _))
                snapshots.Add(of);
            else if (DataFileName.TryParseLog(Path.GetFileName(file), out Zxid first))
                logs.Add(first);
        }

        return snapshots.Count == 3 && logs.Exists(log => log > last && log <= snapshots.Min()) && (!isPurged || logs.Min() > last);
    }

    private static async Task WriteAsync(RawClient client, string name, int count, int size = ValueSize)
    {
        for (int i = 0; i < count; i++)
            Assert.Equal(ErrorCode.Ok, (await client.CreateAsync($"/{name}{i}", new byte[size])).Header.Error);
    }
}
