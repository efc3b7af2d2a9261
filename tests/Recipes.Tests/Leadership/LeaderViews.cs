using System.Threading.Channels;
using Coordination.Client;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>Records what <see cref="ILeaderLatch.ObserveLeader"/> emits.</summary>
internal sealed class LeaderViews : IDisposable
{
    private readonly Channel<LeaderView> _views = Channel.CreateUnbounded<LeaderView>();
    private readonly IDisposable _subscription;

    public LeaderViews(ILeaderLatch latch) => _subscription = latch.ObserveLeader().Subscribe(
        view => _views.Writer.TryWrite(view), error => _views.Writer.Complete(error), () => _views.Writer.Complete());

    public Task<LeaderView> NextAsync() => _views.Reader.ReadAsync(Cancellation).AsTask().WaitAsync(Hang.Limit, Cancellation);

    public async Task ExpectAsync(string? leader, Freshness freshness = Freshness.Live)
    {
        LeaderView view = await NextAsync();
        Assert.Equal((leader, freshness), (view.Leader?.Id, view.Freshness));
    }

    public async Task SkipUntilAsync(Func<LeaderView, bool> wanted)
    {
        LeaderView view = await NextAsync();
        while (!wanted(view))
            view = await NextAsync();
    }

    public async Task ExpectEndAsync() =>
        Assert.False(await _views.Reader.WaitToReadAsync(Cancellation).AsTask().WaitAsync(Hang.Limit, Cancellation));

    public void Dispose() => _subscription.Dispose();
}
