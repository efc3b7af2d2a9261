using System.Net;
using System.Net.Sockets;
using Coordination.Testing;
using Polly;
using Polly.Retry;

namespace Coordination.Client.Tests;

public sealed class RetryPipelineTests
{
    [Fact]
    public async Task Reconnecting_continues_when_a_retry_strategy_switches_threads()
    {
        using var reserved = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        reserved.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        int retries = 0;
        TaskCompletionSource third = new(TaskCreationOptions.RunContinuationsAsynchronously);
        var options = new CoordinationOptions { ConnectionString = reserved.LocalEndPoint!.ToString()! };
        await using var client = TestClient.From(options, new CoordinationClientServices
        {
            ConfigureRetry = builder => builder.AddRetry(new RetryStrategyOptions
            {
                MaxRetryAttempts = int.MaxValue,
                Delay = TimeSpan.FromMilliseconds(1),
                OnRetry = async _ =>
                {
                    await Task.Yield();
                    await Task.Run(static () => { });
                    if (++retries == 3)
                        third.TrySetResult();
                },
            }),
        });
        _ = client.ExistsAsync("/x", TestContext.Current.CancellationToken).AsTask().ContinueWith(
            static task => task.Exception, TaskScheduler.Default);

        await third.Task.WaitAsync(Hang.Limit, TestContext.Current.CancellationToken);
    }
}
