using System.Text;
using Coordination.Client;
using Coordination.Recipes;
using Coordination.Testing;

namespace Coordination.ReleaseData;

/// <summary>Writes the attempt records of three queue items: one has failed, one has crashed two consumers, and one is in work.</summary>
internal static class AttemptContent
{
    public static async Task WriteAsync(ICoordinationClient client, string connectionString)
    {
        IDistributedQueue failed = client.CreateQueue("/attempts/failed");
        await failed.PutAsync("failed"u8.ToArray());
        await ProcessUntilAsync(failed, "\"failures\":1");

        IDistributedQueue crashed = client.CreateQueue("/attempts/crashed");
        await crashed.PutAsync("crashed"u8.ToArray());
        for (int crash = 0; crash < 2; crash++)
        {
            await using CoordinationClient consumer = CoordinationClient.Create(connectionString);
            await StartEndlessWorkAsync(consumer.CreateQueue("/attempts/crashed"));
        }

        await ProcessUntilAsync(crashed, "\"isDelayed\":true");

        IDistributedQueue running = client.CreateQueue("/attempts/running", new() { LockPath = "/attempts/locks" });
        await running.PutAsync("running"u8.ToArray());
        await StartEndlessWorkAsync(running);

        async Task ProcessUntilAsync(IDistributedQueue queue, string text)
        {
            using CancellationTokenSource stop = new();
            Task processing = queue.ProcessAsync(static (_, _) => throw new IOException("The mailbox is full."), stop.Token);
            string records = $"{queue.Path}-attempts";
            await HostedContent.WaitAsync(async () =>
                await client.ExistsAsync(records) is not null && await client.GetChildrenAsync(records) is { Names: [var name] }
                && Encoding.UTF8.GetString((await client.TryGetAsync($"{records}/{name}"))!.Data.Span).Contains(text, StringComparison.Ordinal));
            await stop.CancelAsync();
            await processing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static Task StartEndlessWorkAsync(IDistributedQueue queue)
    {
        TaskCompletionSource started = new(TaskCreationOptions.RunContinuationsAsynchronously);
        _ = queue.ProcessAsync((_, _) =>
        {
            started.SetResult();
            return Task.Delay(Timeout.Infinite, CancellationToken.None);
        });
        return started.Task.WaitAsync(Hang.Limit);
    }
}
