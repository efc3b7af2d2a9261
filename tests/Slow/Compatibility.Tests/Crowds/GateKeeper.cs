using Coordination.Client;
using Coordination.Recipes;

namespace Coordination.Compatibility.Tests.Crowds;

/// <summary>Closes and opens the shared barrier repeatedly, until this object is disposed.</summary>
internal sealed class GateKeeper : IAsyncDisposable
{
    private static readonly TimeSpan Rest = TimeSpan.FromMilliseconds(20);

    private readonly CancellationTokenSource _over = new();
    private readonly Task _work;

    public GateKeeper(CoordinationClient client, Referee referee) =>
        _work = WorkAsync(client.CreateBarrier("/crowd/gate"), referee);

    public async ValueTask DisposeAsync()
    {
        await _over.CancelAsync();
        await _work;
    }

    private async Task WorkAsync(IDistributedBarrier gate, Referee referee)
    {
        while (!_over.IsCancellationRequested)
        {
            Assert.True(await gate.CloseAsync());
            referee.CloseGate();
            await Task.Delay(Rest);
            referee.OpenGate();
            Assert.True(await gate.OpenAsync());
            await Task.Delay(Rest);
        }
    }
}
