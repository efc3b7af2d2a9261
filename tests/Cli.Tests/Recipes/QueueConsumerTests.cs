using System.Text;
using System.Text.Json;
using System.Threading.Channels;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Cli.Tests.Recipes;

/// <summary>Runs the tool beside a real consumer. That consumer has a chroot, and its clock stands still, so only the tool can end a delay.</summary>
public sealed class QueueConsumerTests
{
    private const string Bad = "/shop/queues/mails/queue-0000000000";
    private const string Slow = "/shop/queues/mails/queue-0000000001";
    private const string Last = "/shop/queues/mails/queue-0000000002";

    [Theory]
    [InlineData("/queues/mails-locks")]
    [InlineData("/queues")]
    [InlineData("/locks/mails")]
    public async Task An_operator_lists_retries_and_deletes_the_item_that_a_consumer_fails_on(string lockPath)
    {
        await using TestTool tool = await TestTool.StartAsync();
        await tool.Client.CreateAsync("/shop", default);
        await using CoordinationClient client = TestClient.Create(tool.Server.ConnectionString + "/shop");
        var context = new RecipeContext(client, NullLogger.Instance, RecipeMetrics.None, new FakeTimeProvider());
        var queue = new DistributedQueue(context, "/queues/mails", new() { LockPath = new ZnodePath(lockPath) });
        foreach (string text in (string[])["bad", "slow", "last"])
            await queue.PutAsync(Encoding.UTF8.GetBytes(text));
        var started = Channel.CreateUnbounded<string>();
        using var finish = new SemaphoreSlim(0);
        using var stop = new CancellationTokenSource();
        Task processing = queue.ProcessAsync(HandleAsync, stop.Token);

        Assert.Equal((Bad, Slow), (await NextAsync(), await NextAsync()));
        Assert.Equal($"3 items, {Slow} in work, {Bad} 1 System.FormatException", await ListAsync(tool));
        (await tool.RunAsync("queues", "delete", Slow, "--yes")).Expect(ExitCodes.Conflict, "is working on this item");

        await tool.SucceedAsync("queues", "retry", Bad);
        finish.Release();
        Assert.Equal((Bad, Last), (await NextAsync(), await NextAsync()));
        Assert.Equal($"2 items, {Last} in work, {Bad} 2 System.FormatException", await ListAsync(tool));

        await tool.SucceedAsync("queues", "delete", Bad, "--yes");
        Assert.Equal($"1 items, {Last} in work", await ListAsync(tool));
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => processing.WaitAsync(Hang.Limit));
        Assert.Empty(await client.NamesAsync("/queues/mails-attempts", CancellationToken.None));

        Task<string> NextAsync() => started.Reader.ReadAsync().AsTask().WaitAsync(Hang.Limit);

        Task HandleAsync(IQueueItem item, CancellationToken token)
        {
            started.Writer.TryWrite("/shop" + item.Path.Value);
            return item.Data.Span.SequenceEqual("bad"u8) ? throw new FormatException("The item is bad.") : finish.WaitAsync(token);
        }
    }

    private static async Task<string> ListAsync(TestTool tool)
    {
        JsonElement queue = Assert.Single((await tool.SucceedAsync("queues", "--json")).Json.EnumerateArray());
        return string.Join(", ", (string[])
        [
            $"{queue.GetProperty("depth")} items",
            .. queue.GetProperty("inWork").EnumerateArray().Select(static path => $"{path} in work"),
            .. queue.GetProperty("failing").EnumerateArray().Select(
                static item => $"{item.GetProperty("path")} {item.GetProperty("attempts")} {item.GetProperty("exceptionType")}"),
        ]);
    }
}
