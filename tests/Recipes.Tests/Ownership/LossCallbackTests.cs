using System.Collections.Concurrent;
using Coordination.Client;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>The callbacks of a lost hold run without the thread pool. <c>BlockedPoolTests</c> in the slow suite blocks that pool.</summary>
public sealed class LossCallbackTests() : RecipeContract(new EmbeddedFixture())
{
    [Theory]
    [InlineData("session")]
    [InlineData("znode")]
    public async Task A_source_that_is_linked_to_a_lost_token_is_canceled_without_the_thread_pool(string cause)
    {
        await using IDistributedCompositeLockHandle composite = await _one.CreateCompositeLock(["/a", "/b"]).AcquireAsync();
        IFenced first = composite.Holds[0];
        using CancellationTokenSource own = first.CreateLinkedTokenSource();
        Task<bool>[] onPool = [.. new[] { first.HandleLostToken, composite.HandleLostToken, own.Token }.Select(IsCanceledOnPoolAsync)];

        if (cause == "session")
            await Fixture.EndSessionAsync(_one);
        else
            await _two.DeleteAsync(first.HolderPath!.Value);

        Assert.DoesNotContain(true, await Task.WhenAll(onPool));
    }

    [Fact]
    public async Task Callbacks_that_block_hold_back_no_other_token()
    {
        // This event is not disposed, because the callbacks may still be returning when the test ends.
        var othersRan = new ManualResetEventSlim();
        await using IDistributedCompositeLockHandle blocking = await _one.CreateCompositeLock(["/a", "/b", "/c"]).AcquireAsync();
        foreach (IFenced hold in blocking.Holds)
            hold.HandleLostToken.Register(() => othersRan.Wait(Hang.Limit * 2, CancellationToken.None));
        await using IDistributedLockHandle last = await _one.CreateLock("/last").AcquireAsync();
        Task<bool> onPool = IsCanceledOnPoolAsync(last.HandleLostToken);

        await Fixture.EndSessionAsync(_one);

        bool wasOnPool = await onPool;
        othersRan.Set();
        Assert.False(wasOnPool);
    }

    [Fact]
    public async Task Ten_thousand_tokens_that_are_lost_at_once_share_a_few_threads()
    {
        ConcurrentBag<Thread> threads = [];
        CancellationTokenSource[] sources = [.. Enumerable.Range(0, 10_000).Select(static _ => new CancellationTokenSource())];
        foreach (CancellationTokenSource source in sources)
        {
            source.Token.Register(() => threads.Add(Thread.CurrentThread));
            _one.Session.CancelWhenLost(source);
        }

        await Fixture.EndSessionAsync(_one);

        await RecipeFixture.UntilAsync(() => threads.Count == sources.Length, "every callback has run");
        Assert.InRange(threads.Distinct().Count(), 1, 20);
    }

    private static async Task<bool> IsCanceledOnPoolAsync(CancellationToken lost)
    {
        var onPool = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(lost, Cancellation);
        linked.Token.Register(() => onPool.SetResult(Thread.CurrentThread.IsThreadPoolThread));
        return await onPool.Task.WaitAsync(Hang.Limit, Cancellation);
    }
}
