using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>
/// Increments a shared number three times while another client also increments it. The total must include every confirmed increment, and
/// may include increments with an unknown outcome.
/// </summary>
internal abstract class CountScenario : Scenario
{
    private const int Additions = 3;

    private int _sure;
    private int _unsure;

    public override async Task RunCompetitorAsync(ScenarioContext context, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            await CountAsync(context.Others, context, CancellationToken.None);
            await Task.Delay(3, stop);
        }
    }

    public override async Task RunWorkloadAsync(ScenarioContext context, CancellationToken cancellationToken)
    {
        for (int i = 0; i < Additions; i++)
        {
            await CountAsync(context.Client, context, cancellationToken);
            cancellationToken.ThrowIfCancellationRequested();
        }
    }

    public override async Task CheckAsync(ScenarioContext context)
    {
        long value = await GetAsync(context.Others, context.Root / "count");
        Assert.InRange(value, _sure, _sure + _unsure);
        await FollowAsync(context.Client, context.Root / "count", value);
    }

    /// <summary>Adds one, and returns whether the addition is known to have been applied.</summary>
    protected abstract Task<bool> AddAsync(ICoordinationClient client, ZnodePath path, CancellationToken cancellationToken);

    protected abstract Task<long> GetAsync(ICoordinationClient client, ZnodePath path);

    /// <summary>Waits until a watcher of the shared number has received the final value.</summary>
    protected virtual Task FollowAsync(ICoordinationClient client, ZnodePath path, long value) => Task.CompletedTask;

    private async Task CountAsync(ICoordinationClient client, ScenarioContext context, CancellationToken cancellationToken)
    {
        bool isSure = false;
        if (await ScenarioContext.IsSureAsync(async () => isSure = await AddAsync(client, context.Root / "count", cancellationToken)) && isSure)
            Interlocked.Increment(ref _sure);
        else
            Interlocked.Increment(ref _unsure);
    }
}

/// <summary>Increments a shared count, and also checks that its watch delivers the final value.</summary>
internal sealed class SharedCountScenario : CountScenario
{
    protected override async Task<bool> AddAsync(ICoordinationClient client, ZnodePath path, CancellationToken cancellationToken)
    {
        await using ISharedValue<int> count = client.CreateSharedCount(path);
        await count.UpdateAsync(static n => n + 1, cancellationToken);
        return true;
    }

    protected override async Task<long> GetAsync(ICoordinationClient client, ZnodePath path)
    {
        await using ISharedValue<int> count = client.CreateSharedCount(path);
        return (await count.GetAsync()).Value;
    }

    protected override async Task FollowAsync(ICoordinationClient client, ZnodePath path, long value)
    {
        using var limit = new CancellationTokenSource(Hang.Limit);
        await using ISharedValue<int> count = client.CreateSharedCount(path);
        await foreach (Versioned<int> shown in count.WatchAsync(limit.Token))
        {
            if (shown.Value == value)
                break;
        }
    }
}

/// <summary>Increments a counter. Each increment can report an unknown outcome.</summary>
internal sealed class CounterScenario : CountScenario
{
    protected override async Task<bool> AddAsync(ICoordinationClient client, ZnodePath path, CancellationToken cancellationToken) =>
        (await client.CreateCounter(path).AddAsync(1, cancellationToken)).IsApplied;

    protected override async Task<long> GetAsync(ICoordinationClient client, ZnodePath path) => await client.CreateCounter(path).GetAsync();
}
