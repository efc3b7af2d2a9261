using System.Reactive.Linq;
using System.Reactive.Threading.Tasks;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>Injects a failure, a session loss or a disposal at each step of a persistent node's life.</summary>
public sealed class PersistentNodeFaultTests : IAsyncDisposable
{
    private static readonly ZnodePath Path = "/kept/faults";

    private readonly FakeFixture _fixture = new();

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Theory]
    [InlineData("get", false)]
    [InlineData("create", false)]
    [InlineData("create", true)]
    public async Task Session_expiry_at_any_step_recreates_the_node_in_the_new_session(string at, bool afterwards)
    {
        FakeClient client = _fixture.NewClient();
        bool done = false;
        Task Expire(string step, ZnodePath path, CancellationToken token)
        {
            if (step == at && !done)
            {
                done = true;
                client.ExpireSession();
            }

            return Task.CompletedTask;
        }

        if (afterwards)
            client.After = Expire;
        else
            client.Before = Expire;
        await using IPersistentNode node = client.KeepNode(Path);

        await RecipeFixture.UntilAsync(
            () => Task.FromResult(done && _fixture.Tree.Find(Path)?.Stat.EphemeralOwner == client.Session.Id),
            "the new session owns the node");
    }

    [Theory]
    [InlineData("get", false)]
    [InlineData("create", false)]
    [InlineData("create", true)]
    public async Task Disposing_a_PersistentNode_at_any_step_leaves_no_znode(string at, bool afterwards)
    {
        FakeClient client = _fixture.NewClient();
        var reached = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        async Task HangAsync(string step, ZnodePath path, CancellationToken token)
        {
            if (step != at)
                return;
            reached.TrySetResult();
            await Task.Delay(Timeout.Infinite, token);
        }

        if (afterwards)
            client.After = HangAsync;
        else
            client.Before = HangAsync;
        IPersistentNode node = client.KeepNode(Path);
        await reached.Task.WaitAsync(Hang.Limit);

        await node.DisposeAsync().AsTask().WaitAsync(Hang.Limit);

        Assert.Null(_fixture.Tree.Find(Path));
    }

    [Fact]
    public async Task A_non_ephemeral_node_recognizes_its_znode_after_a_lost_reply()
    {
        FakeClient client = _fixture.NewClient();
        client.After = static (step, path, _) => step == "create"
            ? throw new OutcomeUnknownException("The reply was lost.", path)
            : Task.CompletedTask;

        IPersistentNode node = client.KeepNode(Path, "mine"u8.ToArray(), new() { Ephemeral = false });
        await node.WaitUntilPresentAsync().AsTask().WaitAsync(Hang.Limit);
        await node.DisposeAsync();

        Assert.Null(_fixture.Tree.Find(Path));
    }

    /// <summary>Imitates a host that stops during a short outage: it disposes the persistent node first and then the client.</summary>
    [Fact]
    public async Task A_non_ephemeral_node_disposed_after_session_loss_is_still_deleted()
    {
        // Disposal waits for one session timeout in real time.
        await using EmbeddedServer server = await FrozenTime.StartServerAsync(new() { MaxSessionTimeout = Hang.Limit });
        await using FaultProxy proxy = FaultProxy.Start(server.ConnectionString);
        var clock = new FakeTimeProvider();
        await using var client = FrozenTime.CreateClient(proxy.ConnectionString, static o => o.SessionTimeout = Hang.Limit, clock);
        IPersistentNode node = client.KeepNode(Path, options: new() { Ephemeral = false });
        await node.WaitUntilPresentAsync().AsTask().WaitAsync(Hang.Limit);
        proxy.RefusesConnections = true;
        proxy.CutAll();
        CancellationToken lost = client.Session.Lost;
        clock.Advance(client.Session.Timeout);
        await RecipeFixture.UntilCancelledAsync(lost);

        Task disposed = node.DisposeAsync().AsTask();
        proxy.RefusesConnections = false;
        await disposed.WaitAsync(Hang.Limit);
        await client.DisposeAsync();

        await using var other = FrozenTime.CreateClient(server.ConnectionString);
        Assert.Null(await other.ExistsAsync(Path));
    }

    [Fact]
    public async Task A_lost_reply_does_not_create_a_second_node()
    {
        FakeClient client = _fixture.NewClient();
        int creates = 0;
        client.After = (step, path, _) => step == "create" && creates++ == 0
            ? throw new OutcomeUnknownException("The reply was lost.", path)
            : Task.CompletedTask;

        await using IPersistentNode node = client.KeepNode(Path);
        await node.WaitUntilPresentAsync().AsTask().WaitAsync(Hang.Limit);

        Assert.Equal(1, creates);
        Assert.Equal(client.Session.Id, _fixture.Tree.Find(Path)!.Stat.EphemeralOwner);
    }

    /// <summary>
    /// Each attempt at such a write (an oversized one, for example) makes the server close the connection, which the rest of the
    /// application also uses. Immediate retries would keep breaking that connection.
    /// </summary>
    [Theory]
    [InlineData("create")]
    [InlineData("set")]
    public async Task A_write_that_never_gets_a_reply_is_reported_and_retried_only_after_a_delay(string write)
    {
        FakeClient client = _fixture.NewClient();
        var time = new ObservedTimeProvider();
        await using var node = new PersistentNode(new(client, NullLogger.Instance, RecipeMetrics.Shared, time), Path, default, new());
        await node.WaitUntilPresentAsync().AsTask().WaitAsync(Hang.Limit);
        int tries = 0;
        client.Before = (step, path, _) =>
        {
            if (step != write)
                return Task.CompletedTask;
            Interlocked.Increment(ref tries);
            throw new OutcomeUnknownException("The server has closed the connection.", path);
        };

        if (write == "create")
            _fixture.Tree.Delete(Path);
        Task setting = node.SetAsync("too large"u8.ToArray()).AsTask();
        await node.Status.FirstAsync(static status => status.Error is OutcomeUnknownException).Timeout(Hang.Limit).ToTask();

        Assert.InRange(Volatile.Read(ref tries), 1, 2);
        client.Before = null;
        await time.AdvanceUntilAsync(TimeSpan.FromSeconds(1), () => setting.IsCompletedSuccessfully, "the node has its data");
    }

    /// <summary>
    /// Either the client rejects the data, or the client's size limit is higher than the server's and the server disconnects.
    /// </summary>
    [Theory]
    [InlineData(JuteReader.DefaultMaxBuffer, ErrorCode.BadArguments, 1)]
    [InlineData(int.MaxValue, ErrorCode.ConnectionLoss, 4)]
    public async Task Oversized_data_is_reported_without_repeatedly_breaking_the_connection(int limit, ErrorCode reported, int connections)
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        await using FaultProxy proxy = FaultProxy.Start(server.ConnectionString);
        await using var client = FrozenTime.CreateClient(proxy.ConnectionString, o => o.MaxRequestSize = limit);
        await using IPersistentNode node = client.KeepNode(Path, new byte[2_000_000]);

        PersistentNodeStatus status = await node.Status.FirstAsync(static status => status.Error is not null).Timeout(Hang.Limit).ToTask();

        Assert.Equal(reported, Assert.IsAssignableFrom<CoordinationException>(status.Error).Code);
        Assert.InRange(proxy.AcceptedConnections, 1, connections);
    }

    /// <summary>
    /// No new <c>PersistentNode</c> may use the path until the delete succeeds, because the delete would remove its znode.
    /// </summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Disposal_returns_if_its_delete_is_temporarily_rejected_but_the_path_cannot_be_reused_until_it_succeeds(bool ephemeral)
    {
        FakeClient client = _fixture.NewClient();

        // The node's clock never advances, so a disposal that waited for a delay would hang.
        await using var node = new PersistentNode(
            new(client, NullLogger.Instance, RecipeMetrics.Shared, new FakeTimeProvider()), Path, default, new() { Ephemeral = ephemeral });
        await node.WaitUntilPresentAsync().AsTask().WaitAsync(Hang.Limit);
        var space = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        (client.Outage, client.IsFull) = (space.Task, true);

        await node.DisposeAsync().AsTask().WaitAsync(Hang.Limit);

        Assert.NotNull(_fixture.Tree.Find(Path));
        Assert.False(KeptPaths.TryTake(client, Path, this));
        space.SetResult();
        await RecipeFixture.UntilAsync(() => KeptPaths.TryTake(client, Path, this), "the path is free");
        Assert.Null(_fixture.Tree.Find(Path));
    }

    /// <summary>Imitates a host that deregisters a service instance during an outage and then registers it again.</summary>
    [Fact]
    public async Task A_delayed_delete_does_not_remove_the_znode_of_a_newer_PersistentNode_at_the_same_path()
    {
        FakeClient client = _fixture.NewClient();
        IPersistentNode first = client.KeepNode(Path, "first"u8.ToArray());
        await first.WaitUntilPresentAsync().AsTask().WaitAsync(Hang.Limit);
        var answered = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var asked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        client.Before = (step, _, _) => step == "exists" && (asked.TrySetResult() || asked.Task.IsCompleted) ? answered.Task : Task.CompletedTask;
        Task disposing = first.DisposeAsync().AsTask();
        await asked.Task.WaitAsync(Hang.Limit);
        client.ExpireSession();
        await disposing.WaitAsync(Hang.Limit);

        var created = new TaskCompletionSource<long>();
        client.After = (step, _, _) => Task.FromResult(step == "create" && created.TrySetResult(_fixture.Tree.Find(Path)!.Stat.Czxid));
        var time = new ObservedTimeProvider();
        await using var second = new PersistentNode(
            new(client, NullLogger.Instance, RecipeMetrics.Shared, time), Path, "second"u8.ToArray(), new());
        await second.Status.FirstAsync(static status => status is not { State: PersistentNodeState.Pending, Error: null }).Timeout(Hang.Limit).ToTask();
        answered.SetResult();
        await first.Status.LastAsync().Timeout(Hang.Limit).ToTask();
        Task present = second.WaitUntilPresentAsync().AsTask();
        await time.AdvanceUntilAsync(TimeSpan.FromSeconds(1), () => present.IsCompletedSuccessfully, "the second node exists");

        Assert.Equal(await created.Task, _fixture.Tree.Find(Path)?.Stat.Czxid);
    }
}
