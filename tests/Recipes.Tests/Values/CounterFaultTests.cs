using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes.Tests;

/// <summary>An addition is applied exactly once, or its outcome is reported as unknown.</summary>
public sealed class CounterFaultTests : IAsyncDisposable
{
    private const string Path = "/counters/faults";

    private readonly FakeFixture _fixture = new();

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Fact]
    public async Task A_request_lost_before_it_reached_the_server_is_sent_again()
    {
        FakeClient client = _fixture.NewClient();
        IDistributedCounter counter = client.CreateCounter(Path);
        int writes = 0;
        client.Before = (step, path, _) => step is "set" or "create" && writes++ % 2 == 0
            ? throw new OutcomeUnknownException("The connection broke.", path)
            : Task.CompletedTask;

        Assert.Equal(new CounterResult(CounterOutcome.Applied, 0, 5), await counter.AddAsync(5));
        Assert.Equal(new CounterResult(CounterOutcome.Applied, 5, 10), await counter.AddAsync(5));
        Assert.Equal(4, writes);
    }

    [Theory]
    [InlineData("create")]
    [InlineData("set")]
    public async Task An_addition_whose_reply_is_lost_returns_Unknown_and_is_not_repeated(string step)
    {
        FakeClient client = _fixture.NewClient();
        IDistributedCounter counter = client.CreateCounter(Path);
        if (step == "set")
            await counter.SetAsync(0);
        client.After = static (_, path, _) => throw new OutcomeUnknownException("The reply was lost.", path);

        CounterResult result = await counter.AddAsync(5);

        Assert.Equal(new CounterResult(CounterOutcome.Unknown, 0, 5), result);
        Assert.Throws<OutcomeUnknownException>(() => result.Value);
        Assert.Equal(5, await counter.GetAsync());
    }

    [Fact]
    public async Task A_counter_addition_is_retried_if_another_clients_write_proves_that_the_addition_was_not_applied()
    {
        FakeClient client = _fixture.NewClient();
        IDistributedCounter counter = client.CreateCounter(Path);
        await counter.SetAsync(0);
        bool lost = false;
        client.Before = (step, path, _) =>
        {
            if (step != "set" || lost)
                return Task.CompletedTask;
            lost = true;
            _fixture.Tree.Set(Path, new byte[] { 0, 0, 0, 0, 0, 0, 0, 100 }, version: null);
            throw new OutcomeUnknownException("The connection broke.", path);
        };

        Assert.Equal(new CounterResult(CounterOutcome.Applied, 100, 105), await counter.AddAsync(5));
    }

    [Fact]
    public async Task An_outage_throws_if_the_write_was_not_sent_and_returns_Unknown_if_it_was()
    {
        FakeClient client = _fixture.NewClient();
        IDistributedCounter counter = client.CreateCounter(Path);
        client.Before = static (_, path, _) => throw new ConnectionUnavailableException("No server responds.", path);
        await Assert.ThrowsAsync<ConnectionUnavailableException>(async () => await counter.AddAsync(1));

        bool sent = false;
        client.Before = (_, path, _) => sent ? throw new ConnectionUnavailableException("No server responds.", path) : Task.CompletedTask;
        client.After = (_, path, _) =>
        {
            sent = true;
            throw new OutcomeUnknownException("The reply was lost.", path);
        };

        Assert.Equal(CounterOutcome.Unknown, (await counter.AddAsync(1)).Outcome);
    }

    /// <summary>Several clients add while requests and replies are lost at random.</summary>
    [Fact]
    public async Task The_counter_includes_every_confirmed_addition_and_each_addition_with_an_unknown_outcome_at_most_once()
    {
        const int each = 200;
        (int Applied, int Unknown)[] counts = await Task.WhenAll(Enumerable.Range(0, 3).Select(async seed =>
        {
            FakeClient client = _fixture.NewClient();
            var random = new Random(seed);
            client.Before = (step, path, _) => Lose(random, step, path);
            client.After = (step, path, _) => Lose(random, step, path);
            IDistributedCounter counter = client.CreateCounter(Path);
            int applied = 0;
            for (int i = 0; i < each; i++)
                applied += (await counter.AddAsync(1)).IsApplied ? 1 : 0;
            return (applied, each - applied);
        }));

        long sum = await _fixture.NewClient().CreateCounter(Path).GetAsync();
        int certain = counts.Sum(static c => c.Applied);
        Assert.InRange(sum, certain, certain + counts.Sum(static c => c.Unknown));
        Assert.All(counts, static c => Assert.True(c.Applied > 0 && c.Unknown > 0, $"{c}"));
    }

    private static Task Lose(Random random, string step, ZnodePath path)
    {
        lock (random)
        {
            return step is "set" or "create" && random.Next(10) == 0
                ? throw new OutcomeUnknownException("The connection broke.", path)
                : Task.CompletedTask;
        }
    }
}
