namespace Coordination.Recipes;

/// <summary>Starts and stops the work on one member's partitions. No partition waits for another.</summary>
/// <param name="run">Works on a partition until its token is canceled.</param>
/// <param name="standIn">Does the same for another member's partition.</param>
internal sealed class PartitionWorkers(Func<string, CancellationToken, Task> run, Func<string, CancellationToken, Task> standIn)
{
    private readonly Dictionary<string, Worker> _running = new(StringComparer.Ordinal);
    private readonly Dictionary<string, Task> _ending = new(StringComparer.Ordinal);

    public void RunOnly(HashSet<string> owned, HashSet<string> watched)
    {
        foreach ((string name, _) in _ending.Where(static ending => ending.Value.IsCompletedSuccessfully))
            _ending.Remove(name);

        bool IsNeeded(string name, Worker worker) => worker.IsOwner ? owned.Contains(name) : watched.Contains(name) && !owned.Contains(name);
        foreach ((string name, Worker worker) in _running.Where(running => !IsNeeded(running.Key, running.Value)))
        {
            _running.Remove(name);
            _ending[name] = worker.DisposeAsync().AsTask();
        }

        foreach (string name in owned.Concat(watched).Where(name => !_running.ContainsKey(name)))
        {
            Task earlier = _ending.GetValueOrDefault(name, Task.CompletedTask);
            bool isOwner = owned.Contains(name);
            _running.Add(name, new(token => RunAfterAsync(earlier, isOwner ? run : standIn, name, token)) { IsOwner = isOwner });
        }
    }

    public Task StopAsync()
    {
        RunOnly([], []);
        return Task.WhenAll(_ending.Values);
    }

    // After a lost session, the lock is free although this process may still be stopping its earlier work on the partition.
    private static async Task RunAfterAsync(Task earlier, Func<string, CancellationToken, Task> work, string name, CancellationToken ended)
    {
        await earlier.ConfigureAwait(RetryRules.NoThrow);
        await work(name, ended);
    }

    private sealed class Worker : IAsyncDisposable
    {
        private readonly CancellationTokenSource _end = new();
        private readonly Task _work;

        public Worker(Func<CancellationToken, Task> work) => _work = Task.Run(() => work(_end.Token));

        public required bool IsOwner { get; init; }

        public async ValueTask DisposeAsync()
        {
            using (_end)
                await Task.WhenAll(_end.CancelAsync(), _work);
        }
    }
}
