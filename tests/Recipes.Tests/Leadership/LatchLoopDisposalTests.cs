using Coordination.Testing;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>Disposes a latch while the body of its <c>TermsAsync</c> loop runs. The clock is frozen, so no timeout ends a wait.</summary>
public sealed class LatchLoopDisposalTests() : RecipeContract(new EmbeddedFixture())
{
    private const string Election = "/leader";

    private readonly FakeTimeProvider _time = new();
    private readonly TaskCompletionSource _leads = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _isStopping = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _mayReturn = new(TaskCreationOptions.RunContinuationsAsynchronously);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Leadership_passes_when_the_body_has_returned(bool outlastsDisposal)
    {
        LeaderLatch latch = NewLatch();
        Task loop = LeadAsync(latch);
        await _leads.Task.WaitAsync(Hang.Limit);
        await using ILeaderLatch next = _two.CreateLeaderLatch(Election);
        Task<LeaderTerm> successor = next.WaitForLeadershipAsync().AsTask();
        await RecipeFixture.UntilChildrenAsync(_two, Election, 2);

        Task disposal = latch.DisposeAsync().AsTask();
        await _isStopping.Task.WaitAsync(Hang.Limit);
        if (outlastsDisposal)
            await RecipeFixture.UntilAsync(() => HasEndedAfterAMinute(disposal), "the disposal stops waiting");

        Assert.Equal(2, (await RecipeFixture.ChildrenAsync(_one, Election)).Count);
        Assert.Equal(outlastsDisposal, disposal.IsCompleted);
        _mayReturn.SetResult();
        await Task.WhenAll(disposal, loop, successor).WaitAsync(Hang.Limit);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Disposal_waits_in_the_code_that_passed_the_terms_on_and_in_the_loop_of_another_latch(bool isInOtherLoop)
    {
        await using ILeaderLatch other = _two.CreateLeaderLatch("/other");
        await using IAsyncEnumerator<LeaderTerm>? otherLoop = isInOtherLoop ? other.TermsAsync().GetAsyncEnumerator() : null;
        LeaderLatch latch = NewLatch();
        Task loop = isInOtherLoop ? LeadAsync(latch) : LeadAsync(latch.TermsAsync());
        await _leads.Task.WaitAsync(Hang.Limit);

        Task disposal = latch.DisposeAsync().AsTask();
        await _isStopping.Task.WaitAsync(Hang.Limit);

        Assert.Single(await RecipeFixture.ChildrenAsync(_one, Election));
        bool hasWaited = !disposal.IsCompleted;
        _mayReturn.SetResult();
        await Task.WhenAll(disposal, loop).WaitAsync(Hang.Limit);
        Assert.True(hasWaited);
    }

    [Fact]
    public async Task The_body_can_dispose_its_latch_and_leads_until_it_returns()
    {
        LeaderLatch latch = NewLatch();
        int terms = 0;

        await foreach (LeaderTerm term in latch.TermsAsync())
        {
            terms++;
            await latch.DisposeAsync().AsTask().WaitAsync(Hang.Limit);
            Assert.True(term.HandleLostToken.IsCancellationRequested);
            Assert.Single(await RecipeFixture.ChildrenAsync(_one, Election));
        }

        Assert.Equal(1, terms);
        Assert.Empty(await RecipeFixture.ChildrenAsync(_one, Election));
    }

    [Fact]
    public async Task Disposal_resigns_at_once_without_a_loop()
    {
        LeaderLatch latch = NewLatch();
        await using LeaderTerm term = await latch.WaitForLeadershipAsync();

        await latch.DisposeAsync().AsTask().WaitAsync(Hang.Limit);

        Assert.Empty(await RecipeFixture.ChildrenAsync(_one, Election));
    }

    [Fact]
    public async Task Disposal_ends_a_loop_that_waits_for_its_term()
    {
        await using ILeaderLatch leader = _two.CreateLeaderLatch(Election);
        await using LeaderTerm term = await leader.WaitForLeadershipAsync();
        LeaderLatch latch = NewLatch();
        Task loop = LeadAsync(latch);
        await RecipeFixture.UntilChildrenAsync(_two, Election, 2);

        await Task.WhenAll(latch.DisposeAsync().AsTask(), loop).WaitAsync(Hang.Limit);

        Assert.False(_leads.Task.IsCompleted);
    }

    private bool HasEndedAfterAMinute(Task disposal)
    {
        _time.Advance(TimeSpan.FromMinutes(1));
        return disposal.IsCompleted;
    }

    private LeaderLatch NewLatch() => new(new(_one, NullLogger.Instance, RecipeMetrics.Shared, _time), Election, new LeaderLatchOptions());

    private async Task LeadAsync(LeaderLatch latch) => await LeadAsync(latch.TermsAsync());

    private async Task LeadAsync(IAsyncEnumerable<LeaderTerm> terms)
    {
        await foreach (LeaderTerm term in terms)
        {
            using CancellationTokenSource work = term.CreateLinkedTokenSource();
            _leads.SetResult();
            await RecipeFixture.UntilCancelledAsync(work.Token);
            _isStopping.SetResult();
            await _mayReturn.Task.WaitAsync(Hang.Limit);
        }
    }
}
