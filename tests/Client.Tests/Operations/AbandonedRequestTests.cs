using Coordination.Protocol;

namespace Coordination.Client.Tests;

public sealed class AbandonedRequestTests
{
    /// <summary>
    /// The request cannot rely on its cancellation callback: before the thread pool runs it, the client could lose its session and send the
    /// request in a new one.
    /// </summary>
    [Fact]
    public async Task A_request_counts_as_abandoned_as_soon_as_its_token_is_cancelled_even_before_the_callbacks_run()
    {
        using var cancel = new CancellationTokenSource();
        using var poolIsBusy = new ManualResetEventSlim();
        Call<DeleteRequest, EmptyRecord> request = Requests.Delete("/x", null, "/x");
        request.CancelWith(cancel.Token);
        await using CancellationTokenRegistration runsFirst = cancel.Token.Register(poolIsBusy.Wait);

        Task callbacks = cancel.CancelAsync();
        bool completed = request.Task.IsCompleted;
        bool abandoned = request.IsAbandoned;
        poolIsBusy.Set();
        await callbacks;

        Assert.Equal((false, true), (completed, abandoned));
    }
}
