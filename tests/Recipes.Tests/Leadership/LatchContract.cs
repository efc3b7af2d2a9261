using System.Text;
using Coordination.Client;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

public abstract class LatchContract(RecipeFixture fixture) : RecipeContract(fixture)
{
    private const string Path = "/leaders/contract";

    [Fact]
    public async Task The_znode_of_a_participant_has_Curators_name_and_its_id_as_data()
    {
        await using ILeaderLatch latch = _one.CreateLeaderLatch(Path, new() { ParticipantId = "ada" });
        await using LeaderTerm term = await latch.WaitForLeadershipAsync();

        Znode? znode = await _two.TryGetAsync(term.HolderPath!.Value);

        Assert.Matches("^_c_[0-9a-f-]{36}-latch-[0-9]{10}$", znode!.Path.Name);
        Assert.Equal("ada", Encoding.UTF8.GetString(znode.Data.Span));
        Assert.Equal(znode.Stat.Czxid, term.FencingToken);
    }

    [Fact]
    public async Task Resigning_hands_over_to_the_next_participant()
    {
        await using ILeaderLatch ada = _one.CreateLeaderLatch(Path, new() { ParticipantId = "ada" });
        await using ILeaderLatch bob = _two.CreateLeaderLatch(Path, new() { ParticipantId = "bob" });
        LeaderTerm first = await ada.WaitForLeadershipAsync();
        Task<LeaderTerm> waiting = bob.WaitForLeadershipAsync().AsTask();
        await RecipeFixture.UntilChildrenAsync(_one, Path, 2);

        IReadOnlyList<Participant> before = await ada.GetParticipantsAsync();
        foreach (Participant participant in before)
            Assert.Equal((await _one.ExistsAsync(participant.Path))!.Value.Ctime, participant.Since.ToUnixTimeMilliseconds());
        await first.DisposeAsync();
        await using LeaderTerm second = await waiting.WaitAsync(Hang.Limit);
        IReadOnlyList<Participant> after = await ada.GetParticipantsAsync();

        Assert.Equal([("ada", true), ("bob", false)], before.Select(static p => (p.Id, p.IsLeader)));
        Assert.Equal([("bob", true)], after.Select(static p => (p.Id, p.IsLeader)));
        Assert.True(second.FencingToken > 0);
    }

    [Fact]
    public async Task Session_expiry_ends_the_term_and_elects_the_next_participant()
    {
        await using ILeaderLatch ada = _one.CreateLeaderLatch(Path, new() { ParticipantId = "ada" });
        await using ILeaderLatch bob = _two.CreateLeaderLatch(Path, new() { ParticipantId = "bob" });
        await using LeaderTerm first = await ada.WaitForLeadershipAsync();
        Task<LeaderTerm> waiting = bob.WaitForLeadershipAsync().AsTask();
        await RecipeFixture.UntilChildrenAsync(_one, Path, 2);

        await Fixture.EndSessionAsync(_one);

        await RecipeFixture.UntilCancelledAsync(first.HandleLostToken);
        await using LeaderTerm second = await waiting.WaitAsync(Hang.Limit);
        Assert.False(await first.ConfirmAsync());
        Assert.True(second.FencingToken > first.FencingToken);
    }

    [Fact]
    public async Task A_participant_can_lead_repeatedly_and_gets_a_higher_fencing_token_each_term()
    {
        await using ILeaderLatch latch = _one.CreateLeaderLatch(Path);
        var tokens = new List<long>();

        await foreach (LeaderTerm term in latch.TermsAsync())
        {
            tokens.Add(term.FencingToken);
            if (tokens.Count == 3)
                break;
        }

        Assert.Equal(tokens.Order(), tokens);
        Assert.Equal(3, tokens.Distinct().Count());
        await RecipeFixture.UntilChildrenAsync(_one, Path, 0);
    }

    [Fact]
    public async Task TermsAsync_yields_a_new_term_after_a_lost_session()
    {
        await using ILeaderLatch latch = _one.CreateLeaderLatch(Path);
        await using IAsyncEnumerator<LeaderTerm> terms = latch.TermsAsync().GetAsyncEnumerator();
        Assert.True(await terms.MoveNextAsync());
        LeaderTerm first = terms.Current;

        await Fixture.EndSessionAsync(_one);
        await RecipeFixture.UntilCancelledAsync(first.HandleLostToken);

        Assert.True(await terms.MoveNextAsync().AsTask().WaitAsync(Hang.Limit));
        Assert.True(await terms.Current.ConfirmAsync());
    }

    [Fact]
    public async Task Cancelling_the_wait_for_leadership_removes_the_participant_from_the_election()
    {
        await using ILeaderLatch ada = _one.CreateLeaderLatch(Path);
        await using ILeaderLatch bob = _two.CreateLeaderLatch(Path);
        await using LeaderTerm term = await ada.WaitForLeadershipAsync();
        using var cancel = new CancellationTokenSource();
        Task waiting = bob.WaitForLeadershipAsync(cancel.Token).AsTask();
        await RecipeFixture.UntilChildrenAsync(_one, Path, 2);

        await cancel.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);
        await RecipeFixture.UntilChildrenAsync(_one, Path, 1);
    }

    [Fact]
    public async Task Disposing_the_latch_resigns_fails_pending_waits_and_completes_the_Changes_stream()
    {
        ILeaderLatch latch = _one.CreateLeaderLatch(Path);
        var seen = new List<LeadershipState>();
        var completed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using IDisposable subscription = latch.Changes.Subscribe(new Recorder(seen, completed));
        LeaderTerm term = await latch.WaitForLeadershipAsync();
        Task<LeaderTerm> second = latch.WaitForLeadershipAsync().AsTask();

        await latch.DisposeAsync();

        await completed.Task.WaitAsync(Hang.Limit);
        await Assert.ThrowsAsync<ObjectDisposedException>(() => second);
        await Assert.ThrowsAsync<ObjectDisposedException>(async () => await latch.WaitForLeadershipAsync());
        Assert.Equal([LeadershipState.Idle, LeadershipState.Waiting, LeadershipState.Leading, LeadershipState.Resigned], seen);
        Assert.True(term.HandleLostToken.IsCancellationRequested);
        await RecipeFixture.UntilChildrenAsync(_one, Path, 0);
    }

    [Fact]
    public async Task Disposing_the_latch_cancels_the_work_of_a_TermsAsync_loop_and_ends_the_loop()
    {
        ILeaderLatch ada = _one.CreateLeaderLatch(Path);
        await using ILeaderLatch bob = _two.CreateLeaderLatch(Path);
        await using IAsyncEnumerator<LeaderTerm> terms = ada.TermsAsync().GetAsyncEnumerator();
        Assert.True(await terms.MoveNextAsync());
        using CancellationTokenSource work = terms.Current.CreateLinkedTokenSource();

        await ada.DisposeAsync();

        Assert.True(work.IsCancellationRequested);
        Assert.False(await terms.MoveNextAsync());
        await using LeaderTerm successor = await bob.WaitForLeadershipAsync();
    }

    [Fact]
    public async Task An_election_with_ElectionLayout_Selector_uses_lock_znodes_and_excludes_a_default_latch_on_the_same_path()
    {
        await using ILeaderLatch selector = _one.CreateLeaderLatch(Path, new LeaderLatchOptions { ParticipantId = "ada", Layout = ElectionLayout.Selector });
        await using ILeaderLatch latch = _two.CreateLeaderLatch(Path, new() { ParticipantId = "bob" });

        await using LeaderTerm one = await selector.WaitForLeadershipAsync();
        Task<LeaderTerm> other = latch.WaitForLeadershipAsync().AsTask();
        await RecipeFixture.UntilChildrenAsync(_one, Path, 2);

        Assert.Matches("^_c_[0-9a-f-]{36}-lock-[0-9]{10}$", one.HolderPath!.Value.Name);
        Assert.Equal([("ada", true), ("bob", false)], (await selector.GetParticipantsAsync()).Select(static p => (p.Id, p.IsLeader)));
        Assert.Null(await _two.CreateLock(Path).TryAcquireAsync());
        Assert.False(other.IsCompleted);
        await one.DisposeAsync();
        await (await other.WaitAsync(Hang.Limit)).DisposeAsync();
    }

    [Fact]
    public async Task The_leader_is_asked_to_resign_after_the_maximum_term_or_on_a_handover_request()
    {
        await using ILeaderLatch ada = _one.CreateLeaderLatch(Path, new LeaderLatchOptions { MaximumTerm = TimeSpan.FromMilliseconds(50) });
        await using ILeaderLatch bob = _two.CreateLeaderLatch(Path, new() { ParticipantId = "bob" });

        LeaderTerm first = await ada.WaitForLeadershipAsync();
        await RecipeFixture.UntilCancelledAsync(first.EndRequestedToken);
        Assert.True(await first.ConfirmAsync());
        await first.DisposeAsync();
        await using LeaderTerm second = await bob.WaitForLeadershipAsync();
        CancellationToken asked = second.EndRequestedToken;
        Assert.False(asked.IsCancellationRequested);
        Assert.True(await ada.RequestHandoverAsync());

        await RecipeFixture.UntilCancelledAsync(asked);
        Assert.False(second.HandleLostToken.IsCancellationRequested);
        await RecipeFixture.UntilAsync(
            async () => (await _one.TryGetAsync(second.HolderPath!.Value))!.ReadText() == "bob", "the leader shows its id again");
        Assert.Equal("bob", Assert.Single(await ada.GetParticipantsAsync()).Id);
    }

    private sealed class Recorder(List<LeadershipState> seen, TaskCompletionSource completed) : IObserver<LeadershipChange>
    {
        public void OnCompleted() => completed.TrySetResult();

        public void OnError(Exception error) => completed.TrySetException(error);

        public void OnNext(LeadershipChange value) => seen.Add(value.State);
    }
}

public sealed class LatchInMemoryTests() : LatchContract(new FakeFixture());
