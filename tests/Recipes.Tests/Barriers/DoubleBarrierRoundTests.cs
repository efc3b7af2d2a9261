using Coordination.Client;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>
/// Tests consecutive rounds of a double barrier, in which a participant can find the previous round's <c>ready</c> znode.
/// </summary>
public sealed class DoubleBarrierRoundTests : IAsyncDisposable
{
    private const string Path = "/barriers/rounds";

    private readonly FakeFixture _fixture = new();

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    /// <summary>
    /// The slow participant pauses before it lists the participants, or just before it deletes the stale <c>ready</c> znode.
    /// </summary>
    [Theory]
    [InlineData("children")]
    [InlineData("delete multi")]
    public async Task A_slow_participant_enters_even_if_its_partner_has_already_left(string pauseAt)
    {
        FakeClient slow = _fixture.NewClient();
        await slow.CreateAsync($"{Path}/ready", default, new() { CreateParents = true });
        var paused = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var resumed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        slow.Before = (step, _, _) => pauseAt.Split(' ').Contains(step) && paused.TrySetResult() ? resumed.Task : Task.CompletedTask;
        Task<IBarrierStay> entering = slow.CreateDoubleBarrier(Path, 2).EnterAsync().AsTask();
        await paused.Task.WaitAsync(Hang.Limit);

        IBarrierStay fast = await _fixture.NewClient().CreateDoubleBarrier(Path, 2).EnterAsync().AsTask().WaitAsync(Hang.Limit);
        await fast.DisposeAsync();
        resumed.SetResult();

        await (await entering.WaitAsync(Hang.Limit)).LeaveAsync();
        Assert.Empty(_fixture.Tree.Children(Path));
    }

    /// <summary>kazoo deletes <c>ready</c> and its own znode as soon as it leaves, and then waits for the others.</summary>
    [Fact]
    public async Task Entering_succeeds_if_kazoo_deletes_the_ready_znode_after_enough_participants_were_seen()
    {
        FakeClient client = _fixture.NewClient();
        FakeClient kazoo = _fixture.NewClient();
        await kazoo.CreateAsync($"{Path}/kazoo", default, new() { Kind = CreateKind.Ephemeral, CreateParents = true });
        await kazoo.CreateAsync($"{Path}/ready");
        client.Before = async (step, _, _) =>
        {
            if (step != "get many")
                return;
            await kazoo.DeleteAsync($"{Path}/ready", cancellationToken: CancellationToken.None);
            await kazoo.DeleteAsync($"{Path}/kazoo", cancellationToken: CancellationToken.None);
        };

        await (await client.CreateDoubleBarrier(Path, 2).EnterAsync(TimeSpan.Zero)).LeaveAsync();

        Assert.Empty(_fixture.Tree.Children(Path));
    }

    /// <summary>
    /// The first participant is leaving and has seen no other participant. The second enters just before the first deletes its znode.
    /// </summary>
    [Fact]
    public async Task Leaving_waits_for_a_participant_that_enters_meanwhile()
    {
        FakeClient first = _fixture.NewClient();
        IBarrierStay stay = await first.CreateDoubleBarrier(Path, 1).EnterAsync();
        IBarrierStay? late = null;
        first.BeforeGuaranteedDelete = async () => late ??= await _fixture.NewClient().CreateDoubleBarrier(Path, 1).EnterAsync();

        await Assert.ThrowsAsync<TimeoutException>(async () => await stay.LeaveAsync(TimeSpan.Zero));

        await late!.LeaveAsync().AsTask().WaitAsync(Hang.Limit);
    }

    [Fact]
    public async Task A_late_participant_waits_for_the_next_round_if_the_round_ends_before_it_is_admitted()
    {
        IDistributedDoubleBarrier barrier = _fixture.NewClient().CreateDoubleBarrier(Path, 2);
        IBarrierStay[] stays = await Task.WhenAll(barrier.EnterAsync().AsTask(), barrier.EnterAsync().AsTask()).WaitAsync(Hang.Limit);
        FakeClient late = _fixture.NewClient();
        Task? leaving = null;
        late.Before = (step, _, _) =>
            step == "multi" ? leaving ??= Task.WhenAll(stays.Select(static stay => stay.LeaveAsync().AsTask())) : Task.CompletedTask;

        Task entering = late.CreateDoubleBarrier(Path, 2).EnterAsync(TimeSpan.Zero).AsTask();

        await Assert.ThrowsAsync<TimeoutException>(() => entering);
        Assert.True(leaving!.IsCompletedSuccessfully);
    }

    [Fact]
    public async Task A_double_barrier_used_by_more_participants_than_it_requires_never_deadlocks()
    {
        int entries = 0;
        using var enough = new CancellationTokenSource();

        await Task.WhenAll(Enumerable.Range(0, 4).Select(_ => Task.Run(RunAsync))).WaitAsync(Hang.Limit);

        await RecipeFixture.UntilChildrenAsync(_fixture.NewClient(), Path, 0);

        async Task RunAsync()
        {
            IDistributedDoubleBarrier barrier = _fixture.NewClient().CreateDoubleBarrier(Path, 2);
            try
            {
                while (Interlocked.Increment(ref entries) < 600)
                    await (await barrier.EnterAsync(cancellationToken: enough.Token)).LeaveAsync();
                await enough.CancelAsync();
            }
            catch (OperationCanceledException) when (enough.IsCancellationRequested)
            {
                // The last participant is cancelled, because no partner is left to enter with it.
            }
        }
    }

    [Fact]
    public async Task Leaving_a_double_barrier_preserves_the_data_of_its_znode()
    {
        FakeClient client = _fixture.NewClient();
        await client.CreateAsync(Path, "notes"u8.ToArray(), new() { CreateParents = true });

        await (await client.CreateDoubleBarrier(Path, 1).EnterAsync()).LeaveAsync();

        Assert.Empty(_fixture.Tree.Children(Path));
        Assert.Equal("notes"u8.ToArray(), _fixture.Tree.Find(Path)!.Data.ToArray());
    }

    [Theory]
    [InlineData(2)]
    [InlineData(5)]
    public async Task A_reused_double_barrier_admits_no_participant_until_all_have_arrived_in_each_round(int participants)
    {
        const int rounds = 300;
        int[] arrived = new int[rounds];

        await Task.WhenAll(Enumerable.Range(0, participants).Select(_ => Task.Run(RunAsync))).WaitAsync(Hang.Limit);

        Assert.Empty(_fixture.Tree.Children(Path));

        async Task RunAsync()
        {
            FakeClient client = _fixture.NewClient();
            client.Before = static async (_, _, _) => await Task.Yield();
            IDistributedDoubleBarrier barrier = client.CreateDoubleBarrier(Path, participants);
            for (int round = 0; round < rounds; round++)
            {
                Interlocked.Increment(ref arrived[round]);
                await using IBarrierStay stay = await barrier.EnterAsync();
                Assert.Equal(participants, Volatile.Read(ref arrived[round]));
                await stay.LeaveAsync();
            }
        }
    }
}
