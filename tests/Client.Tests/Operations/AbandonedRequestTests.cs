using Coordination.Protocol;

namespace Coordination.Client.Tests;

public sealed class AbandonedRequestTests
{
    /// <summary>The client can lose its session and connect a new one before the thread pool runs the cancellation callbacks.</summary>
    [Fact]
    public async Task A_cancelled_request_is_abandoned_before_its_token_callbacks_run()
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
