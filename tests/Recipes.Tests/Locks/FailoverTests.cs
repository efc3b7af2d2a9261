using System.Collections.Concurrent;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>Tests what an application observes when the ensemble's leader is killed or partitioned.</summary>
public sealed class FailoverTests(ITestOutputHelper output) : IAsyncLifetime
{
    private const string Path = "/failover";

    private readonly EnsembleFixture _fixture = new(output);

    public async ValueTask InitializeAsync() => await _fixture.StartAsync();

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Fact]
    public async Task A_lock_stays_held_when_the_ensembles_leader_is_killed()
    {
        CoordinationClient holder = await _fixture.ConnectToLeaderAsync();
        ICoordinationClient other = await _fixture.ConnectAsync();
        await using IDistributedLockHandle hold = await holder.CreateLock(Path).AcquireAsync(cancellationToken: Cancellation);
        long session = holder.Session.Id;

        await _fixture.KillLeaderAsync();

        // SyncAsync waits until the client has reconnected. Otherwise the request that confirms lock ownership could be sent on the broken
        // connection and fail.
        await holder.SyncAsync(Path, Cancellation);
        Assert.True(await hold.ConfirmAsync(Cancellation));
        Assert.False(hold.HandleLostToken.IsCancellationRequested);
        Assert.Equal(session, holder.Session.Id);
        Assert.Null(await other.CreateLock(Path).TryAcquireAsync(cancellationToken: Cancellation));
        TransactionOutcome outcome = await holder.BeginTransaction().GuardedBy(hold).Create("/under-the-lock").TryCommitAsync(Cancellation);
        Assert.True(outcome.Committed);
    }

    [Fact]
    public async Task The_holder_of_a_leader_latch_keeps_it_when_the_ensembles_leader_is_killed_repeatedly()
    {
        CoordinationClient client = await _fixture.ConnectToLeaderAsync();
        ICoordinationClient other = await _fixture.ConnectAsync();
        ConcurrentQueue<LeadershipState> states = new();
        await using ILeaderLatch ada = client.CreateLeaderLatch(Path, new() { ParticipantId = "ada" });
        using IDisposable subscription = ada.Changes.Subscribe(change => states.Enqueue(change.State));
        await using LeaderTerm term = await ada.WaitForLeadershipAsync(Cancellation);
        await using ILeaderLatch bob = other.CreateLeaderLatch(Path, new() { ParticipantId = "bob" });
        Task<LeaderTerm> waiting = bob.WaitForLeadershipAsync(Cancellation).AsTask();
        await RecipeFixture.UntilChildrenAsync(other, Path, 2);

        for (int round = 0; round < 2; round++)
        {
            EmbeddedMember killed = await _fixture.KillLeaderAsync();
            await client.SyncAsync(Path, Cancellation);
            Assert.True(await term.ConfirmAsync(Cancellation));
            await _fixture.BringBackAsync(killed);
        }

        Assert.False(term.HandleLostToken.IsCancellationRequested);
        Assert.False(waiting.IsCompleted);
        Assert.DoesNotContain(LeadershipState.Lost, states);
        Assert.Single(states, LeadershipState.Leading);
        await term.DisposeAsync();
        await using LeaderTerm next = await waiting.WaitAsync(Hang.Limit, Cancellation);
        Assert.True(next.FencingToken > term.FencingToken);
    }

    [Fact]
    public async Task A_znode_watch_reports_Suspended_when_its_server_dies_and_then_Resynced_with_the_new_value()
    {
        CoordinationClient client = await _fixture.ConnectToLeaderAsync();
        await client.CreateAsync(Path, "before"u8.ToArray(), cancellationToken: Cancellation);
        ConcurrentQueue<Freshness> seen = new();
        TaskCompletionSource suspended = new(TaskCreationOptions.RunContinuationsAsynchronously);
        TaskCompletionSource<ZnodeView> changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        TaskCompletionSource first = new(TaskCreationOptions.RunContinuationsAsynchronously);
        using IDisposable subscription = client.Observe(Path).Subscribe(view =>
        {
            seen.Enqueue(view.Freshness);
            first.TrySetResult();
            if (view.Freshness == Freshness.Suspended)
                suspended.TrySetResult();
            if (view.Current?.Data.Span.SequenceEqual("after"u8) == true && view.Freshness != Freshness.Suspended)
                changed.TrySetResult(view);
        });
        await first.Task.WaitAsync(Hang.Limit, Cancellation);

        // Another client changes the znode through a surviving server.
        EmbeddedMember[] others = [.. _fixture.Ensemble.Members.Where(member => member != _fixture.Ensemble.Leader)];
        await _fixture.KillLeaderAsync();
        CoordinationClient writer = await _fixture.ConnectAsync(others[0]);
        await writer.SetAsync(Path, "after"u8.ToArray(), cancellationToken: Cancellation);

        await suspended.Task.WaitAsync(Hang.Limit, Cancellation);
        await changed.Task.WaitAsync(Hang.Limit, Cancellation);
        Freshness[] order = [.. seen];
        int at = Array.IndexOf(order, Freshness.Suspended);
        Assert.Equal(Freshness.Live, order[0]);
        Assert.Equal(Freshness.Resynced, order[at + 1]);
    }

    [Fact]
    public async Task Sessions_and_ephemerals_survive_when_servers_are_killed_one_at_a_time()
    {
        List<CoordinationClient> clients = [];
        for (int i = 0; i < 9; i++)
        {
            // Each client knows all servers, so it can move when its own server dies.
            clients.Add(await _fixture.ConnectAsync(null));
            await clients[i].CreateAsync($"{Path}-{i}", options: new() { Kind = CreateKind.Ephemeral }, cancellationToken: Cancellation);
        }

        long[] sessions = [.. clients.Select(static client => client.Session.Id)];
        for (int round = 0; round < 3; round++)
        {
            EmbeddedMember killed = round < 2 ? await _fixture.KillLeaderAsync() : _fixture.Ensemble.Members.First(member => member != _fixture.Ensemble.Leader);
            if (round == 2)
                await _fixture.Ensemble.KillAsync(killed.Id);
            await Task.WhenAll(clients.Select(static client => client.ConnectAsync(Cancellation).AsTask())).WaitAsync(Hang.Limit, Cancellation);
            Assert.Equal(clients.Count, await CountAsync(clients[round]));
            await _fixture.BringBackAsync(killed);
        }

        Assert.Equal(sessions, clients.Select(static client => client.Session.Id));
        for (int i = 0; i < clients.Count; i += 2)
        {
            // Wait for the reconnect, because only a connected client can close its session.
            await clients[i].SyncAsync("/", Cancellation);
            await clients[i].DisposeAsync();
        }

        foreach (EmbeddedMember member in _fixture.Ensemble.Members)
        {
            CoordinationClient checker = await _fixture.ConnectAsync(member);
            Assert.Equal(clients.Count / 2, await CountAsync(checker));
        }
    }

    [Fact]
    public async Task Partitioning_the_ensemble_leader_disconnects_its_clients_and_loses_no_acknowledged_write()
    {
        CoordinationClient home = await _fixture.ConnectToLeaderAsync();
        await home.CreateAsync(Path, cancellationToken: Cancellation);
        EmbeddedMember leader = _fixture.Ensemble.Leader!;
        int epoch = leader.Epoch;
        long[] others = [.. _fixture.Ensemble.Members.Where(member => member != leader).Select(static member => member.Id)];
        CoordinationClient stranded = await _fixture.ConnectAsync(leader);
        using var writing = CancellationTokenSource.CreateLinkedTokenSource(Cancellation);
        Task<List<string>> writer = WriteAsync(home, writing.Token);

        await _fixture.Ensemble.PartitionAsync([leader.Id], others);
        await _fixture.Ensemble.WaitAsync(
            all => all.Leader is { } next && next.Epoch > epoch && leader.State == EmbeddedMemberState.Looking, Cancellation).AsTask().WaitAsync(Hang.Limit);

        // The partitioned server serves no clients, so this read waits until the partition heals.
        Task<Znode?> read = stranded.TryGetAsync(Path, Cancellation).AsTask();
        await home.ConnectAsync(Cancellation).AsTask().WaitAsync(Hang.Limit, Cancellation);
        Znode marker = await home.CreateAsync("/majority", default, new() { SurviveLostReply = true }, Cancellation);
        Assert.True((int)(marker.Stat.Czxid >> 32) > epoch);

        await _fixture.Ensemble.HealAsync();
        await _fixture.Ensemble.WaitForMemberAsync(leader.Id, Cancellation).AsTask().WaitAsync(Hang.Limit);
        Assert.Equal(EmbeddedMemberState.Following, leader.State);
        Assert.NotNull(await read.WaitAsync(Hang.Limit, Cancellation));

        await writing.CancelAsync();
        List<string> acknowledged = await writer;
        Assert.NotEmpty(acknowledged);
        foreach (EmbeddedMember member in _fixture.Ensemble.Members)
        {
            CoordinationClient checker = await _fixture.ConnectAsync(member);
            await checker.SyncAsync(Path, Cancellation);
            HashSet<string> names = [.. (await checker.GetChildrenAsync(Path, Cancellation)).Names];
            Assert.DoesNotContain(acknowledged, name => !names.Contains(name));
        }
    }

    private static async Task<int> CountAsync(CoordinationClient client)
    {
        await client.SyncAsync("/", Cancellation);
        return (await client.GetChildrenAsync("/", Cancellation)).Names.Count(static name => name.StartsWith("failover-", StringComparison.Ordinal));
    }

    /// <summary>Creates znodes sequentially until cancelled, and returns the names of the acknowledged ones.</summary>
    private static async Task<List<string>> WriteAsync(CoordinationClient client, CancellationToken cancellationToken)
    {
        List<string> names = [];
        for (int i = 0; !cancellationToken.IsCancellationRequested; i++)
        {
            try
            {
                await client.CreateAsync($"{Path}/{i}", cancellationToken: cancellationToken);
                names.Add($"{i}");
            }
            catch (Exception e) when (e is OutcomeUnknownException or ConnectionUnavailableException or OperationCanceledException)
            {
                // The create may or may not have been applied.
            }
        }

        return names;
    }
}
