using System.Globalization;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Production;

/// <summary>Keeps eight requests in flight, each of which takes a lock and writes. Disposal throws if one has failed.</summary>
internal sealed class Payments : IAsyncDisposable
{
    private readonly Task[] _callers;
    private volatile bool _isStopping;
    private int _count;

    public Payments(ProductionApplication application) => _callers = [.. Enumerable.Range(0, 8).Select(id => PayAsync(application, id))];

    /// <summary>Waits for 200 more requests.</summary>
    public Task ProgressAsync()
    {
        int goal = Volatile.Read(ref _count) + 200;
        return Eventually.HoldsAsync(
            () => Volatile.Read(ref _count) >= goal || _callers.Any(static caller => caller.IsFaulted), static () => "The requests have stalled.");
    }

    public async ValueTask DisposeAsync()
    {
        _isStopping = true;
        await Task.WhenAll(_callers);
        TestReport.Line($"payments: {_count} requests, none failed");
    }

    private async Task PayAsync(ProductionApplication application, int id)
    {
        // The response is the znode's version, which shows a lost or repeated write.
        for (int version = 0; !_isStopping; version++)
        {
            Assert.Equal(version, int.Parse(await application.GetAsync($"/pay/{id}"), CultureInfo.InvariantCulture));
            Interlocked.Increment(ref _count);
        }
    }
}
