namespace Coordination.Recipes;

/// <summary>Starts and stops the work on one member's partitions. No partition waits for another.</summary>
/// <param name="run">Works on a partition until its token is canceled.</param>
internal sealed class PartitionWorkers(Func<string, CancellationToken, Task> run)
{
    private readonly Dictionary<string, Worker> _running = new(StringComparer.Ordinal);
    private readonly Dictionary<string, Task> _ending = new(StringComparer.Ordinal);

    public void RunOnly(HashSet<string> partitions)
    {
        foreach ((string name, _) in _ending.Where(static ending => ending.Value.IsCompletedSuccessfully))
            _ending.Remove(name);

        foreach ((string name, Worker worker) in _running.Where(running => !partitions.Contains(running.Key)))
        {
            _running.Remove(name);
            _ending[name] = worker.DisposeAsync().AsTask();
        }

        foreach (string name in partitions.Where(name => !_running.ContainsKey(name)))
        {
            Task earlier = _ending.GetValueOrDefault(name, Task.CompletedTask);
            _running.Add(name, new(token => RunAfterAsync(earlier, name, token)));
        }
    }

    public Task StopAsync()
    {
        RunOnly([]);
        return Task.WhenAll(_ending.Values);
    }

    // After a lost session, the lock is free although this process may still be stopping its earlier work on the partition.
    private async Task RunAfterAsync(Task earlier, string name, CancellationToken ended)
    {
        await earlier.ConfigureAwait(RetryRules.NoThrow);
        await run(name, ended);
    }

    private sealed class Worker : IAsyncDisposable
    {
        private readonly CancellationTokenSource _end = new();
        private readonly Task _work;

        public Worker(Func<CancellationToken, Task> work) => _work = Task.Run(() => work(_end.Token));

        public async ValueTask DisposeAsync()
        {
            // Wait for the work even if a callback of its token throws.
            using (_end)
                await Task.WhenAll(_end.CancelAsync(), _work);
        }
    }
}
