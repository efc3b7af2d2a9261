using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests.Ensembles;

/// <summary>A client that allows read-only mode can read while there is no quorum, and write again when the quorum returns.</summary>
public sealed class ReadOnlyClientTests
{
    [Theory]
    [InlineData(MemberKind.Current)]
    [InlineData(MemberKind.Apache)]
    public async Task The_client_reads_without_a_quorum_and_writes_once_the_quorum_is_restored(MemberKind kind)
    {
        await using ProcessEnsemble ensemble = await WithoutQuorumAsync(kind);
        List<SessionState> states = [];
        await using CoordinationClient client = Reader(ensemble);
        using IDisposable subscription = client.SessionChanges.Subscribe(change =>
        {
            lock (states)
                states.Add(change.State);
        });
        await client.ConnectAsync(Cancellation);
        Assert.Equal(SessionState.ConnectedReadOnly, client.State);
        SessionInfo session = client.Session;

        // Apache's rejections overtake the reads that are in flight.
        await Task.WhenAll(Enumerable.Range(0, 200).Select(_ => ReadAndWriteAsync(client)));
        Assert.False(session.Lost.IsCancellationRequested);

        // A client that does not allow read-only mode cannot connect.
        await using CoordinationClient other = new(new CoordinationOptions { ConnectionString = ensemble.ConnectionString, ConnectTimeout = TimeSpan.FromSeconds(1) });
        await Assert.ThrowsAsync<ConnectionUnavailableException>(async () => await other.ConnectAsync(Cancellation));

        ensemble.StartAll();
        await Eventually.HoldsAsync(() => Task.FromResult(client.State == SessionState.Connected), () => $"{client.State}\n{ensemble}");
        Assert.True(session.Lost.IsCancellationRequested);
        Assert.NotEqual(session.Id, client.Session.Id);
        await client.SetAsync("/a", "written"u8.ToArray(), null, Cancellation);

        // State changes are delivered to subscribers shortly after the property changes.
        await Eventually.HoldsAsync(
            () =>
            {
                lock (states)
                    return states.SkipWhile(static state => state != SessionState.ConnectedReadOnly).Contains(SessionState.Lost);
            },
            () => string.Join(' ', states));
    }

    /// <summary>The client must report its session as lost by itself, because without a quorum no server can close that session.</summary>
    [Theory]
    [InlineData(MemberKind.Current)]
    [InlineData(MemberKind.Apache)]
    public async Task A_connected_client_switches_to_read_only_when_the_quorum_is_lost(MemberKind kind)
    {
        await using ProcessEnsemble ensemble = await StartAsync(kind);
        await using CoordinationClient client = Reader(ensemble);
        SessionInfo session = await client.ConnectAsync(Cancellation);

        await LoseQuorumAsync(ensemble);

        await Eventually.HoldsAsync(
            () => Task.FromResult(client.State == SessionState.ConnectedReadOnly), () => $"{client.State}\n{ensemble}");
        Assert.True(session.Lost.IsCancellationRequested);
        Assert.Equal("data"u8.ToArray(), (await client.TryGetAsync("/a", Cancellation))!.Data.ToArray());
    }

    [Theory]
    [InlineData(MemberKind.Current)]
    [InlineData(MemberKind.Apache)]
    public async Task Kazoo_can_read_without_a_quorum_and_keeps_working_once_the_quorum_returns(MemberKind kind)
    {
        Peers.Require(Peer.Kazoo);
        await using ProcessEnsemble ensemble = await WithoutQuorumAsync(kind);
        string script = Path.Combine(AppContext.BaseDirectory, "Clients", "kazoo_read_only.py");
        await using RunningProcess kazoo = RunningProcess.Start(Peers.Python, [script, ensemble.ConnectionString], new ProcessOptions());
        await Eventually.HoldsAsync(
            () => Task.FromResult(kazoo.HasExited || kazoo.Output.Contains("read only\n", StringComparison.Ordinal)),
            () => $"{kazoo.Output}{kazoo.Error}\n{ensemble}");
        ensemble.StartAll();
        await kazoo.WaitForExitAsync(Cancellation);
        Assert.True(kazoo.ExitCode == 0 && kazoo.Output.EndsWith("done\n", StringComparison.Ordinal), $"{kazoo.Output}{kazoo.Error}\n{ensemble}");
    }

    private static async Task ReadAndWriteAsync(CoordinationClient client)
    {
        Task<Znode?> reading = client.TryGetAsync("/a", Cancellation).AsTask();
        Task<ZnodeStat> writing = client.SetAsync("/a", default, null, Cancellation).AsTask();
        Assert.Equal(ErrorCode.NotReadOnly, (await Assert.ThrowsAsync<CoordinationException>(() => writing)).Code);
        Assert.Equal("data"u8.ToArray(), (await reading)!.Data.ToArray());
    }

    private static CoordinationClient Reader(ProcessEnsemble ensemble) => new(new CoordinationOptions
    {
        ConnectionString = ensemble.ConnectionString,
        AllowReadOnly = true,
        SessionTimeout = TimeSpan.FromSeconds(8),
        ConnectTimeout = TimeSpan.FromSeconds(30),
    });

    /// <summary>Starts three members, creates a znode, and kills two, so that the third is read-only.</summary>
    private static async Task<ProcessEnsemble> WithoutQuorumAsync(MemberKind kind)
    {
        ProcessEnsemble ensemble = await StartAsync(kind);
        try
        {
            await LoseQuorumAsync(ensemble);
            return ensemble;
        }
        catch
        {
            await ensemble.DisposeAsync();
            throw;
        }
    }

    private static Task<ProcessEnsemble> StartAsync(MemberKind kind) => ProcessEnsemble.StartAsync(
        new()
        {
            Kinds = [kind, kind, kind],
            Configuration = new Dictionary<string, string>
            {
                ["localSessionsEnabled"] = "true",
                ["localSessionsUpgradingEnabled"] = "true",
            },
            SystemProperties = new Dictionary<string, string> { ["readonlymode.enabled"] = "true" },
        },
        Cancellation);

    private static async Task LoseQuorumAsync(ProcessEnsemble ensemble)
    {
        MemberProcess leader = await ensemble.ServesAsync(Cancellation);
        MemberProcess alone = ensemble.Members.First(member => member != leader);
        using (RawClient client = await EnsembleInspector.ConnectAsync(alone))
            await client.CallAsync(OpCode.Create, new CreateRequest("/a", "data"u8.ToArray(), Acl.Open, CreateMode.Persistent));
        foreach (MemberProcess member in ensemble.Members.Where(member => member != alone))
            await member.KillAsync();
        await SessionScript.AssertResponseAsync(alone, "isro", "ro");
    }
}
