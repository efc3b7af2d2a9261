using System.Buffers.Binary;
using System.Diagnostics.Metrics;
using System.Reactive.Linq;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.Metrics.Testing;
using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>An owner that gives away a lock or term cancels its holder's work before the server can choose a successor.</summary>
public sealed class OwnerDisposalTests : IAsyncLifetime
{
    private EmbeddedServer _server = null!;
    private FaultProxy _proxy = null!;
    private CoordinationClient _client = null!;

    public async ValueTask InitializeAsync()
    {
        _server = await FrozenTime.StartServerAsync();
        _proxy = FaultProxy.Start(_server.ConnectionString);
        _client = FrozenTime.CreateClient(_proxy.ConnectionString);
    }

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        await _proxy.DisposeAsync();
        await _server.DisposeAsync();
    }

    [Fact]
    public async Task A_latch_cancels_its_term_before_the_delete_and_reports_no_loss()
    {
        await using ServiceProvider services = new ServiceCollection().AddMetrics().BuildServiceProvider();
        var meters = services.GetRequiredService<IMeterFactory>();
        using var losses = new MetricCollector<long>(meters, CoordinationDiagnostics.MeterName, "coordination.lock.lost");
        var log = new FakeLogger();
        var latch = new LeaderLatch(new(_client, log, new(meters), TimeProvider.System), "/leader", new LeaderLatchOptions());
        await using LeaderTerm term = await latch.WaitForLeadershipAsync();
        using CancellationTokenSource work = term.CreateLinkedTokenSource();
        Task<bool> wereCanceled = AreCanceledAtAsync(OpCode.Delete, term.HandleLostToken, work.Token);

        await latch.DisposeAsync();

        Assert.True(await wereCanceled);
        using CancellationTokenSource late = term.CreateLinkedTokenSource();
        Assert.True(late.IsCancellationRequested);
        await Assert.ThrowsAsync<ObjectDisposedException>(async () => await _client.BeginTransaction().GuardedBy(term).TryCommitAsync());
        Assert.Equal(LeadershipState.Resigned, (await latch.Changes.LastAsync()).State);
        Assert.Empty(log.Collector.Problems());
        Assert.NotNull(losses.Instrument);
        Assert.Empty(losses.GetMeasurementSnapshot());
    }

    [Fact]
    public async Task A_latch_does_not_wait_for_cancellation_callbacks()
    {
        ILeaderLatch latch = _client.CreateLeaderLatch("/leader");
        await using LeaderTerm term = await latch.WaitForLeadershipAsync();
        using var disposed = new ManualResetEventSlim();
        var callback = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using CancellationTokenRegistration blocking = term.HandleLostToken.Register(() => callback.SetResult(disposed.Wait(Hang.Limit)));

        await latch.DisposeAsync();
        disposed.Set();

        Assert.True(term.HandleLostToken.IsCancellationRequested);
        Assert.True(await callback.Task.WaitAsync(Hang.Limit));
    }

    [Fact]
    public async Task A_latch_cancels_nothing_of_a_term_that_its_holder_has_disposed()
    {
        ILeaderLatch latch = _client.CreateLeaderLatch("/leader");
        LeaderTerm term = await latch.WaitForLeadershipAsync();
        using CancellationTokenSource work = term.CreateLinkedTokenSource();

        await term.DisposeAsync();
        await latch.DisposeAsync();

        Assert.False(term.HandleLostToken.IsCancellationRequested);
        Assert.False(work.IsCancellationRequested);
    }

    [Fact]
    public async Task A_shutdown_timeout_within_the_grace_period_cancels_an_elected_service_before_the_delete()
    {
        var options = new ElectedServiceOptions { GracePeriod = TimeSpan.FromHours(1) };
        var context = RecipeContext.Of(_client);
        await using var worker = new HandoverTests.Worker();
        worker.Attach(new(context, "/leader", options), context.Logger, context.Time, options);
        await worker.StartAsync(CancellationToken.None);
        Task<bool> wasCanceled = AreCanceledAtAsync(OpCode.Delete, (await worker.NextTermAsync()).Stopping);

        await worker.StoppingAsync(new(canceled: true));

        Assert.True(await wasCanceled);
    }

    [Fact]
    public async Task A_client_cancels_all_its_holders_before_it_closes_the_session()
    {
        await using ILeaderLatch latch = _client.CreateLeaderLatch("/leader");
        await using LeaderTerm term = await latch.WaitForLeadershipAsync();
        await using IDistributedLockHandle handle = await _client.CreateLock("/lock").AcquireAsync();
        await using IDistributedSemaphoreLeases leases = await _client.CreateSemaphore("/seats", 2).AcquireAsync(2);
        IDistributedQueue queue = _client.CreateQueue("/queue");
        await queue.PutAsync("item"u8.ToArray());
        await using IQueueItem item = await queue.TakeAsync().FirstAsync();
        using CancellationTokenSource work = term.CreateLinkedTokenSource();
        Task<bool> wereCanceled = AreCanceledAtAsync(
            OpCode.CloseSession, term.HandleLostToken, work.Token, handle.HandleLostToken, leases.HandleLostToken, item.HandleLostToken);

        await _client.DisposeAsync();

        Assert.True(await wereCanceled);
    }

    /// <summary>Checks the tokens while the proxy holds the next request of a kind.</summary>
    private Task<bool> AreCanceledAtAsync(OpCode request, params CancellationToken[] tokens)
    {
        var result = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        _proxy.Filter = frame =>
        {
            if (frame.Direction == FrameDirection.ToServer && BinaryPrimitives.ReadInt32BigEndian(frame.Body.Span[4..]) == (int)request)
                result.TrySetResult(Array.TrueForAll(tokens, static token => token.IsCancellationRequested));
            return FrameVerdict.Forward;
        };
        return result.Task.WaitAsync(Hang.Limit, Cancellation);
    }
}
