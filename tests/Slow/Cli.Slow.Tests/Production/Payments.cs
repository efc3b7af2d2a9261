using System.Globalization;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Production;

/// <summary>Keeps eight requests in flight, each of which takes a lock and writes. Disposal throws if one has failed.</summary>
internal sealed class Payments : IAsyncDisposable
{
    private readonly Task[] _callers;
    private readonly ProductionApplication?[] _inUse = new ProductionApplication?[8];
    private volatile ProductionApplication _target;
    private volatile bool _isStopping;
    private int _count;

    public Payments(ProductionApplication application)
    {
        _target = application;
        _callers = [.. Enumerable.Range(0, _inUse.Length).Select(PayAsync)];
    }

    /// <summary>Sends new requests to another instance, as a load balancer does, and waits for those in flight.</summary>
    public Task MoveToAsync(ProductionApplication next)
    {
        _target = next;
        return Eventually.HoldsAsync(
            () => _inUse.All(used => used == next) || _callers.Any(static caller => caller.IsFaulted), static () => "A request has stalled.");
    }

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

    private async Task PayAsync(int id)
    {
        // The response is the znode's version, which shows a lost or repeated write.
        for (int version = 0; !_isStopping; version++)
        {
            ProductionApplication application = _inUse[id] = _target;
            Assert.Equal(version, int.Parse(await application.GetAsync($"/pay/{id}"), CultureInfo.InvariantCulture));
            Interlocked.Increment(ref _count);
        }
    }
}
