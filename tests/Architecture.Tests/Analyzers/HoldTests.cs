namespace Coordination.Analyzers.Tests;

/// <summary>Tests the rules for lock handles: COORD001 and COORD003.</summary>
public sealed class HoldTests
{
    [Theory]
    [InlineData("await mutex.AcquireAsync();", "mutex.AcquireAsync()")]
    [InlineData("_ = await mutex.AcquireAsync();", "mutex.AcquireAsync()")]
    [InlineData("await mutex.AcquireAsync(CancellationToken.None);", "mutex.AcquireAsync(CancellationToken.None)")]
    [InlineData("await mutex.AcquireAsync().ConfigureAwait(false);", "mutex.AcquireAsync()")]
    [InlineData("var hold = await mutex.AcquireAsync(); Console.WriteLine(hold.FencingToken);", "mutex.AcquireAsync()")]
    [InlineData("if (await mutex.TryAcquireAsync() is null) return null;", "mutex.TryAcquireAsync()")]
    [InlineData("if (await mutex.TryAcquireAsync() is { } hold) Console.WriteLine(hold.SafeFor);", "mutex.TryAcquireAsync()")]
    [InlineData("Console.WriteLine((await mutex.TryAcquireAsync())?.FencingToken);", "mutex.TryAcquireAsync()")]
    [InlineData("var lease = await semaphore.AcquireAsync(); Console.WriteLine(lease.LeaseId);", "semaphore.AcquireAsync()")]
    [InlineData("await semaphore.AcquireAsync(3);", "semaphore.AcquireAsync(3)")]
    [InlineData("var term = await latch.WaitForLeadershipAsync(); await Other(term.FencingToken);", "latch.WaitForLeadershipAsync()")]
    [InlineData("var run = await job.TryBeginAsync(); if (run != null) await run.CompleteAsync();", "job.TryBeginAsync()")]
    [InlineData("var all = client.CreateCompositeLock([\"/a\", \"/b\"]); await all.AcquireAsync();", "all.AcquireAsync()")]
    [InlineData(
        "await using var write = await client.CreateReaderWriterLock(\"/a\").AcquireWriteLockAsync(); await write.DowngradeToReadLockAsync();",
        "write.DowngradeToReadLockAsync()")]
    public async Task A_lock_handle_that_is_never_disposed_is_reported(string body, string call) =>
        Assert.Equal([$"COORD001 {call}"], await Snippet.ReportsAsync(body));

    [Theory]
    [InlineData("await using var hold = await mutex.AcquireAsync();")]
    [InlineData("using var hold = await mutex.AcquireAsync();")]
    [InlineData("await using (await mutex.AcquireAsync()) Console.WriteLine();")]
    [InlineData("var hold = await mutex.TryAcquireAsync(); await using (hold) Console.WriteLine();")]
    [InlineData("var hold = await mutex.AcquireAsync(); try { Console.WriteLine(); } finally { await hold.DisposeAsync(); }")]
    [InlineData("IDistributedLockHandle? hold = null; hold = await mutex.TryAcquireAsync(); hold?.Dispose();")]
    [InlineData("if (await mutex.TryAcquireAsync() is not { } hold) return null; hold.Dispose();")]
    [InlineData("var pending = mutex.AcquireAsync(); await using var hold = await pending;")]
    [InlineData("_field = await mutex.AcquireAsync();")]
    [InlineData("return await mutex.AcquireAsync();")]
    [InlineData("await Other(await mutex.AcquireAsync());")]
    [InlineData("var hold = await mutex.AcquireAsync(); var list = new List<object> { hold };")]
    [InlineData("Func<Task> attempt = async () => await mutex.AcquireAsync(); await attempt();")]
    [InlineData("await mutex.Received(1).AcquireAsync();")]
    [InlineData("await mutex.Received(1).AcquireAsync(CancellationToken.None);")]
    [InlineData("await foreach (var term in latch.TermsAsync()) Console.WriteLine(term.FencingToken);")]
    [InlineData("await mutex.InspectAsync();")]
    [InlineData("await using var own = client.CreateLeaderLatch(\"/a\"); var term = await own.WaitForLeadershipAsync(); await Other(term.FencingToken);")]
    [InlineData("var own = client.CreateLeaderLatch(\"/a\"); await own.WaitForLeadershipAsync(); await own.DisposeAsync();")]
    [InlineData("_latch = client.CreateLeaderLatch(\"/a\"); await _latch.WaitForLeadershipAsync();")]
    public async Task A_lock_handle_that_is_disposed_or_passed_to_other_code_is_not_reported(string body) =>
        Assert.Empty(await Snippet.ReportsAsync(body));

    [Theory]
    [InlineData("await using var hold = await mutex.AcquireAsync(); await Other();", "mutex.AcquireAsync()")]
    [InlineData("await using (await mutex.AcquireAsync()) { await Other(); }", "mutex.AcquireAsync()")]
    [InlineData("await using var hold = await mutex.TryAcquireAsync(); if (hold is null) return null; await Other();", "mutex.TryAcquireAsync()")]
    [InlineData("if (await mutex.TryAcquireAsync() is { } hold) await using (hold) await Other();", "mutex.TryAcquireAsync()")]
    [InlineData("await using var lease = await semaphore.AcquireAsync(); await Other();", "semaphore.AcquireAsync()")]
    [InlineData("await using var leases = await semaphore.AcquireAsync(3); await Other();", "semaphore.AcquireAsync(3)")]
    [InlineData("await using var run = await job.TryBeginAsync(); await Other(); await run!.CompleteAsync();", "job.TryBeginAsync()")]
    [InlineData("var hold = await mutex.AcquireAsync(); await Other(); hold.Dispose();", "mutex.AcquireAsync()")]
    [InlineData("await using var own = client.CreateLeaderLatch(\"/a\"); var term = await own.WaitForLeadershipAsync(); await Other();", "own.WaitForLeadershipAsync()")]
    public async Task Code_that_holds_a_lock_without_checking_for_its_loss_is_reported(string body, string call) =>
        Assert.Equal([$"COORD003 {call}"], await Snippet.ReportsAsync(body));

    [Theory]
    [InlineData("await using var hold = await mutex.AcquireAsync(); await Task.Delay(1, hold.HandleLostToken);")]
    [InlineData("await using var hold = await mutex.AcquireAsync(); await Other(hold.FencingToken);")]
    [InlineData("await using var hold = await mutex.AcquireAsync(); using var work = hold.CreateLinkedTokenSource(); await Other(work.Token);")]
    [InlineData("await using var hold = await mutex.AcquireAsync(); await client.BeginTransaction().GuardedBy(hold).TryCommitAsync();")]
    [InlineData("await using var lease = await semaphore.AcquireAsync(); await client.BeginTransaction().GuardedBy(lease).TryCommitAsync();")]
    [InlineData("await using var hold = await mutex.AcquireAsync(); await Other(hold);")]
    [InlineData("await using var hold = await mutex.TryAcquireAsync(); if (hold is null) { await Other(); return null; }")]
    [InlineData("if (await mutex.TryAcquireAsync() is { } hold) hold.Dispose(); else await Other();")]
    [InlineData("var hold = await mutex.AcquireAsync(); hold.Dispose(); await Other();")]
    [InlineData("await using var run = await job.TryBeginAsync(); if (run is not null) await run.CompleteAsync();")]
    public async Task Code_that_holds_a_lock_and_can_detect_its_loss_is_not_reported(string body) =>
        Assert.Empty(await Snippet.ReportsAsync(body));

    [Theory]
    [InlineData("CancellationTokenSource.CreateLinkedTokenSource(hold.HandleLostToken)")]
    [InlineData("CancellationTokenSource.CreateLinkedTokenSource(default, hold.HandleLostToken)")]
    [InlineData("CancellationTokenSource.CreateLinkedTokenSource(default, hold.HandleLostToken, hold.ReleaseRequestedToken)")]
    public async Task Linking_HandleLostToken_with_CancellationTokenSource_is_not_reported(string link) => Assert.Empty(
        await Snippet.ReportsAsync($"await using var hold = await mutex.AcquireAsync(); using var work = {link};"));
}
