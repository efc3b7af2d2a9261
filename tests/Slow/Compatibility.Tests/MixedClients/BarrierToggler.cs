using Coordination.Client;
using Coordination.Recipes;

namespace Coordination.Compatibility.Tests.MixedClients;

/// <summary>Closes and opens the shared barrier repeatedly, until this object is disposed.</summary>
internal sealed class BarrierToggler : IAsyncDisposable
{
    private static readonly TimeSpan ToggleInterval = TimeSpan.FromMilliseconds(20);

    private readonly CancellationTokenSource _stop = new();
    private readonly Task _work;

    public BarrierToggler(CoordinationClient client, ExclusionChecker checker) =>
        _work = WorkAsync(client.CreateBarrier("/crowd/gate"), checker);

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _work;
    }

    private async Task WorkAsync(IDistributedBarrier gate, ExclusionChecker checker)
    {
        while (!_stop.IsCancellationRequested)
        {
            Assert.True(await gate.CloseAsync());
            checker.CloseGate();
            await Task.Delay(ToggleInterval);
            checker.OpenGate();
            Assert.True(await gate.OpenAsync());
            await Task.Delay(ToggleInterval);
        }
    }
}
