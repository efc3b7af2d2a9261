using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>Counts to three while somebody else counts too. What is known to have been added is in the number, and nothing that nobody added.</summary>
internal abstract class CountScenario : Scenario
{
    private const int Additions = 3;

    private int _sure;
    private int _unsure;

    public override async Task MeanwhileAsync(Stage stage, CancellationToken over)
    {
        while (!over.IsCancellationRequested)
        {
            await CountAsync(stage.Others, stage, CancellationToken.None);
            await Task.Delay(3, over);
        }
    }

    public override async Task PlayAsync(Stage stage, CancellationToken cancellationToken)
    {
        for (int i = 0; i < Additions; i++)
        {
            await CountAsync(stage.Client, stage, cancellationToken);
            cancellationToken.ThrowIfCancellationRequested();
        }
    }

    public override async Task CheckAsync(Stage stage)
    {
        long value = await GetAsync(stage.Others, stage.Root / "count");
        Assert.InRange(value, _sure, _sure + _unsure);
        await FollowAsync(stage.Client, stage.Root / "count", value);
    }

    /// <summary>Adds one.</summary>
    /// <param name="client">Whose client.</param>
    /// <param name="path">The znode.</param>
    /// <param name="cancellationToken">Ends the attempt.</param>
    /// <returns>Whether it is known to have happened.</returns>
    protected abstract Task<bool> AddAsync(ICoordinationClient client, ZnodePath path, CancellationToken cancellationToken);

    protected abstract Task<long> GetAsync(ICoordinationClient client, ZnodePath path);

    /// <summary>Waits until whoever follows the number has been shown its end.</summary>
    /// <param name="client">Whose client.</param>
    /// <param name="path">The znode.</param>
    /// <param name="value">The end.</param>
    /// <returns>A task.</returns>
    protected virtual Task FollowAsync(ICoordinationClient client, ZnodePath path, long value) => Task.CompletedTask;

    private async Task CountAsync(ICoordinationClient client, Stage stage, CancellationToken cancellationToken)
    {
        bool isSure = false;
        if (await Stage.IsSureAsync(async () => isSure = await AddAsync(client, stage.Root / "count", cancellationToken)) && isSure)
            Interlocked.Increment(ref _sure);
        else
            Interlocked.Increment(ref _unsure);
    }
}

/// <summary>The number with a stream.</summary>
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

/// <summary>The number that says when it does not know.</summary>
internal sealed class CounterScenario : CountScenario
{
    protected override async Task<bool> AddAsync(ICoordinationClient client, ZnodePath path, CancellationToken cancellationToken) =>
        (await client.CreateCounter(path).AddAsync(1, cancellationToken)).IsApplied;

    protected override async Task<long> GetAsync(ICoordinationClient client, ZnodePath path) => await client.CreateCounter(path).GetAsync();
}
