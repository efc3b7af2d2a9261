using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>Acquisitions that arrive faster than the servers answer wait in the process.</summary>
public sealed class BacklogTests : IAsyncDisposable
{
    private const int Callers = 3 * EntryWindow.Size;

    private readonly FakeFixture _fixture = new();

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Fact]
    public async Task A_backlog_keeps_its_order_and_does_not_delay_other_requests_or_limit_the_held_locks()
    {
        await using RequestLog log = await RequestLog.StartAsync();
        await log.Client.CreateAsync("/locks");
        log.Proxy.BlackHole(FrameDirection.ToClient);

        Task<IDistributedLockHandle>[] calls = [.. Enumerable.Range(0, Callers).Select(i => log.Client.CreateLock($"/locks/{i}").AcquireAsync().AsTask())];
        Task<Znode> later = log.Client.CreateAsync("/later").AsTask();
        log.Proxy.Heal();

        long[] tokens = [.. (await Task.WhenAll(calls).WaitAsync(Hang.Limit)).Select(static handle => handle.FencingToken)];
        Assert.Equal(tokens.Order(), tokens);
        Assert.InRange((await later).Stat.Czxid, tokens[EntryWindow.Size - 1], tokens[EntryWindow.Size]);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_backlog_fails_after_the_operation_timeout_only_during_an_outage(bool isOutage)
    {
        FakeClient client = _fixture.NewClient();
        var time = new FakeTimeProvider();
        RecipeContext context = RecipeContext.Of(client) with { Time = time };
        var window = new EntryWindow();
        var answer = new TaskCompletionSource<bool>();
        Task[] calls = [.. Enumerable.Range(0, Callers).Select(_ => window.RunAsync(context, ZnodePath.Root, () => answer.Task, default, default))];
        client.ConnectionProblem = isOutage ? "The server is down." : null;
        client.Before = static (_, _, token) => new TaskCompletionSource().Task.WaitAsync(token);

        time.Advance(client.OperationTimeout);
        answer.SetResult(true);

        await Task.WhenAny(Task.WhenAll(calls)).WaitAsync(Hang.Limit);
        Assert.Equal(isOutage ? EntryWindow.Size : Callers, calls.Count(static call => call.IsCompletedSuccessfully));
        Assert.All(calls.Where(static call => call.IsFaulted), static call => Assert.IsType<ConnectionUnavailableException>(call.Exception!.InnerException));
    }
}
