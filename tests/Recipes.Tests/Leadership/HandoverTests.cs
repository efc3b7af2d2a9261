using System.Collections.Concurrent;
using System.Diagnostics;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;
using Microsoft.Extensions.Logging.Abstractions;

namespace Coordination.Recipes.Tests;

/// <summary>
/// In a handover, the elected service gets a grace period to stop. The next participant becomes leader as soon as it stops.
/// </summary>
public sealed class HandoverTests
{
    internal const string Path = "/leaders/handover";

    private static readonly TimeSpan Grace = TimeSpan.FromMinutes(5);

    [Fact]
    public async Task An_elected_service_that_stops_when_asked_hands_over_before_the_grace_period_ends()
    {
        await using var fixture = new FakeFixture();
        var time = new ObservedTimeProvider();
        await using Worker first = NewWorker(fixture.NewClient(), time, static o => o.GracePeriod = Grace);
        await first.StartAsync(CancellationToken.None);
        (LeaderTerm term, CancellationToken stopping) = await first.NextTermAsync();
        await using ILeaderLatch successor = fixture.NewClient().CreateLeaderLatch(Path, new() { ParticipantId = "successor" });
        Task<LeaderTerm> next = successor.WaitForLeadershipAsync().AsTask();

        Assert.True(await successor.RequestHandoverAsync());
        await RecipeFixture.UntilCancelledAsync(term.EndRequestedToken);
        Assert.False(stopping.IsCancellationRequested);
        Assert.False(next.IsCompleted);
        first.Finish();

        await using LeaderTerm leading = await next.WaitAsync(Hang.Limit);
        Assert.Equal(time.Start, time.GetUtcNow());
        await first.StoppingAsync(CancellationToken.None);
    }

    [Fact]
    public async Task An_elected_service_that_ignores_the_request_to_resign_is_stopped_after_the_grace_period()
    {
        await using var fixture = new FakeFixture();
        var time = new ObservedTimeProvider();
        await using Worker worker = NewWorker(fixture.NewClient(), time, static o =>
        {
            o.GracePeriod = Grace;
            o.MaximumTerm = TimeSpan.FromHours(1);
        });
        await worker.StartAsync(CancellationToken.None);
        (LeaderTerm term, CancellationToken stopping) = await worker.NextTermAsync();

        time.Advance(TimeSpan.FromMinutes(59));
        Assert.False(term.EndRequestedToken.IsCancellationRequested);
        time.Advance(TimeSpan.FromMinutes(1));
        await RecipeFixture.UntilCancelledAsync(term.EndRequestedToken);
        Assert.False(stopping.IsCancellationRequested);

        await time.AdvanceToTimerAsync(Grace);
        await RecipeFixture.UntilCancelledAsync(stopping);
        await worker.StoppingAsync(CancellationToken.None);
        Assert.Empty(fixture.Tree.Ephemerals());
    }

    [Fact]
    public async Task An_elected_service_stops_at_once_on_lost_leadership_or_on_shutdown_with_no_grace_period()
    {
        await using var fixture = new FakeFixture();
        FakeClient client = fixture.NewClient();
        await using Worker worker = NewWorker(client, TimeProvider.System, static o => (o.GracePeriod, o.RestartDelay) = (Grace, TimeSpan.Zero));
        await worker.StartAsync(CancellationToken.None);
        (_, CancellationToken lost) = await worker.NextTermAsync();
        client.ExpireSession();
        await RecipeFixture.UntilCancelledAsync(lost);
        await using Worker impatient = NewWorker(fixture.NewClient(), TimeProvider.System, static _ => { }, "/leaders/hasty");
        await impatient.StartAsync(CancellationToken.None);
        (_, CancellationToken stopping) = await impatient.NextTermAsync();

        await impatient.StoppingAsync(CancellationToken.None).WaitAsync(Hang.Limit);

        Assert.True(stopping.IsCancellationRequested);
        (LeaderTerm again, _) = await worker.NextTermAsync();
        worker.Finish();
        await worker.StoppingAsync(CancellationToken.None).WaitAsync(Hang.Limit);
        Assert.False(await again.ConfirmAsync());
    }

    [Fact]
    public async Task An_elected_service_disposed_without_being_stopped_resigns_after_its_work_ends()
    {
        await using var fixture = new FakeFixture();
        var time = new ObservedTimeProvider();
        await using Worker worker = NewWorker(fixture.NewClient(), time, static o => o.GracePeriod = Grace);
        await worker.StartAsync(CancellationToken.None);
        await worker.NextTermAsync();
        await using ILeaderLatch successor = fixture.NewClient().CreateLeaderLatch(Path, new() { ParticipantId = "successor" });
        Task<LeaderTerm> next = successor.WaitForLeadershipAsync().AsTask();

        Task disposed = worker.DisposeAsync().AsTask();

        await Assert.ThrowsAsync<TimeoutException>(() => next.WaitAsync(TimeSpan.FromMilliseconds(200)));
        worker.Finish();
        await using LeaderTerm leading = await next.WaitAsync(Hang.Limit);
        Assert.False(worker.IsLeading);
        await disposed.WaitAsync(Hang.Limit);
    }

    internal static Worker NewWorker(
        ICoordinationClient client, TimeProvider time, Action<ElectedServiceOptions> configure, string path = Path)
    {
        var options = new ElectedServiceOptions();
        configure(options);
        var context = new RecipeContext(client, NullLogger.Instance, RecipeMetrics.Shared, time);
        var worker = new Worker();
        worker.Attach(new LeaderLatch(context, (ZnodePath)path, options), NullLogger.Instance, time, options);
        return worker;
    }

    /// <summary>
    /// An elected service that runs until the test finishes it or its stopping token is cancelled. It ignores handover requests.
    /// </summary>
    internal sealed class Worker : ElectedBackgroundService
    {
        private readonly ConcurrentQueue<(LeaderTerm, CancellationToken)> _terms = new();
        private readonly SemaphoreSlim _begun = new(0);
        private readonly TaskCompletionSource _finish = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private volatile bool _leading;

        public bool IsLeading => _leading;

        public long Began { get; private set; }

        public long Ended { get; private set; }

        public void Finish() => _finish.SetResult();

        public async Task<(LeaderTerm Term, CancellationToken Stopping)> NextTermAsync()
        {
            Assert.True(await _begun.WaitAsync(Hang.Limit));
            Assert.True(_terms.TryDequeue(out (LeaderTerm, CancellationToken) term));
            return term;
        }

        protected override async Task ExecuteAsync(LeaderTerm term, CancellationToken stoppingToken)
        {
            Began = Stopwatch.GetTimestamp();
            _leading = true;
            _terms.Enqueue((term, stoppingToken));
            _begun.Release();
            try
            {
                await _finish.Task.WaitAsync(stoppingToken);
            }
            finally
            {
                Ended = Stopwatch.GetTimestamp();
                _leading = false;
            }
        }
    }
}
