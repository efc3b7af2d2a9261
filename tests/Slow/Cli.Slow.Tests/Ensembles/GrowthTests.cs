using System.Collections.Concurrent;
using System.Diagnostics;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Ensembles;

[Collection(nameof(Exclusive))]
public sealed class GrowthTests
{
    [Fact]
    public async Task No_lock_request_fails_while_one_server_restarts_grows_to_three_and_is_killed()
    {
        await using NamedHosts hosts = await NamedHosts.CreateAsync();
        hosts.ServerArguments = [];
        await hosts.InitAsync(members: 1);
        await hosts.SucceedAsync("app add orders");
        ProductionApplication first = await hosts.StartApplicationAsync("orders");
        await using var requests = new LockRequests(first);
        await requests.ProgressAsync();

        await hosts.ServeAsync(1);
        await requests.ProgressAsync();

        foreach (string command in await ReadCommandsAsync("Grow from one server to three"))
        {
            if (command.StartsWith("serve ", StringComparison.Ordinal))
            {
                await hosts.DeployAsync(2);
                await hosts.DeployAsync(3);
            }
            else
            {
                await hosts.SucceedAsync(command);
            }
        }

        Assert.Equal("1 voter, 2 voter, 3 voter", await hosts.MembersAsync());
        Assert.Contains("zk3.example:2281", await hosts.SucceedAsync("status"), StringComparison.Ordinal);
        requests.SendTo(await hosts.StartApplicationAsync("orders"));
        await requests.ProgressAsync();
        await first.Process.StopAsync(Hang.Limit);

        await hosts.KillAsync(1);
        await requests.ProgressAsync();
    }

    private static async Task<IEnumerable<string>> ReadCommandsAsync(string heading)
    {
        string page = await File.ReadAllTextAsync(RepositoryRoot.Combine("docs", "cli", "ensembles.md"), Cancellation);
        string section = page.Split("\n### ").Single(text => text.StartsWith($"{heading}\n", StringComparison.Ordinal));
        return section.Split("```sh\n").Skip(1).SelectMany(static block => block.Split("\n```")[0].Split('\n'))
            .Select(static line => line["coordination ".Length..]);
    }

    /// <summary>Starts 20 requests per second, whether or not the earlier ones have ended. Disposal throws if one has failed.</summary>
    private sealed class LockRequests : IAsyncDisposable
    {
        private readonly PeriodicTimer _timer = new(TimeSpan.FromMilliseconds(50));
        private readonly ConcurrentQueue<Task<TimeSpan>> _sent = new();
        private readonly Task _sending;
        private volatile ProductionApplication _target;

        public LockRequests(ProductionApplication target)
        {
            _target = target;
            _sending = SendAllAsync();
        }

        public void SendTo(ProductionApplication target) => _target = target;

        /// <summary>Waits until 40 more requests, and all earlier ones, have succeeded.</summary>
        public async Task ProgressAsync()
        {
            int goal = _sent.Count + 40;
            await Eventually.HoldsAsync(() => _sent.Count >= goal, static () => "The requests have stalled.");
            await Task.WhenAll(_sent);
        }

        public async ValueTask DisposeAsync()
        {
            _timer.Dispose();
            await _sending.WaitAsync(Hang.Limit);
            TimeSpan[] times = await Task.WhenAll(_sent);
            TestReport.Line($"growth: {times.Length} lock requests, none failed, the slowest took {times.Max().TotalMilliseconds:F0} ms");
        }

        private async Task SendAllAsync()
        {
            while (await _timer.WaitForNextTickAsync(Cancellation))
                _sent.Enqueue(SendAsync(_sent.Count));
        }

        private async Task<TimeSpan> SendAsync(int number)
        {
            long started = Stopwatch.GetTimestamp();
            Assert.Equal("locked", await _target.GetAsync($"/locked/{number}"));
            return Stopwatch.GetElapsedTime(started);
        }
    }
}
