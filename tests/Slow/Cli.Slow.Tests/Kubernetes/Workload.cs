using System.Collections.Concurrent;
using Coordination.Client;
using Coordination.Recipes;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Kubernetes;

/// <summary>
/// Clients that connect through the Kubernetes Service. They check that a lock never has two holders, that fencing tokens increase, and
/// that every session sees all acknowledged writes. One client holds a lock for as long as it can. The others open a new session for each
/// write. A client that kept its session would never connect to a server that has lost data, and so would not detect the loss.
/// </summary>
internal sealed class Workload : IAsyncDisposable
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, (long Token, CancellationToken Lost, bool IsReleased)> _holders = [];
    private readonly CancellationTokenSource _stop = new();
    private readonly Task[] _clients;
    private volatile ConcurrentQueue<string> _acknowledged = [];
    private int _holds;

    public Workload(string service) =>
        _clients = [RepeatAsync(service, HoldAsync), RepeatAsync(service, WriteAsync), RepeatAsync(service, WriteAsync)];

    public int Writes => _acknowledged.Count;

    /// <summary>The number of times that the long-lived client has acquired its lock: 1 if it has never lost the lock.</summary>
    public int Holds => Volatile.Read(ref _holds);

    /// <summary>The faulted task of a client that found a violation, or null.</summary>
    public Task? Failure => _clients.FirstOrDefault(static client => client.IsFaulted);

    /// <summary>Checks that one server has every acknowledged write.</summary>
    public async Task CheckServerAsync(string address)
    {
        await using CoordinationClient client =
            CoordinationClient.Create(address, static options => options.OperationTimeout = options.ConnectTimeout = Hang.Limit);
        await CheckWritesAsync(client);
    }

    /// <summary>
    /// Forgets all but the first <paramref name="writes"/> writes, because a restore has undone the rest. Call it only while the clients
    /// are disconnected.
    /// </summary>
    public void KeepOnly(int writes) => _acknowledged = new(_acknowledged.Take(writes));

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_clients).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stop.Dispose();
    }

    private async Task RepeatAsync(string service, Func<CoordinationClient, Task> work)
    {
        while (true)
        {
            await Task.Delay(100, _stop.Token);
            await using CoordinationClient client =
                CoordinationClient.Create(service, static options => options.SessionTimeout = TimeSpan.FromSeconds(10));
            try
            {
                await work(client);
            }
            catch (CoordinationException)
            {
                // Outages are allowed. A test that needs progress waits for it explicitly.
            }
        }
    }

    private async Task HoldAsync(CoordinationClient client)
    {
        await using IDistributedLockHandle handle = await client.CreateLock("/long").AcquireAsync(_stop.Token);
        Interlocked.Increment(ref _holds);
        using CancellationTokenSource ended = handle.CreateLinkedTokenSource(_stop.Token);
        await AsHolderAsync("/long", handle, async () =>
            await Task.Delay(Timeout.Infinite, ended.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing));
    }

    private async Task WriteAsync(CoordinationClient client)
    {
        await using (IDistributedLockHandle? taken = await client.CreateLock("/long").TryAcquireAsync(_stop.Token))
        {
            if (taken is not null)
                await AsHolderAsync("/long", taken, static () => Task.CompletedTask);
        }

        await using IDistributedLockHandle handle = await client.CreateLock("/short").AcquireAsync(_stop.Token);
        await AsHolderAsync("/short", handle, async () =>
        {
            await CheckWritesAsync(client);
            string name = $"write-{handle.FencingToken:x}";
            await client.CreateAsync($"/{name}", "", cancellationToken: _stop.Token);
            _acknowledged.Enqueue(name);
        });
    }

    private async Task CheckWritesAsync(CoordinationClient client)
    {
        string[] expected = [.. _acknowledged];
        await client.SyncAsync("/", _stop.Token);
        IEnumerable<string> found = (await client.GetChildrenAsync("/", _stop.Token)).Names;

        // The client retries these reads through an outage, so a restore may have undone some of the expected writes meanwhile.
        string[] lost = [.. expected.Intersect(_acknowledged).Except(found)];
        Assert.True(lost.Length == 0, $"A server lacks {lost.Length} of {expected.Length} acknowledged writes.");
    }

    private async Task AsHolderAsync(string path, IDistributedLockHandle handle, Func<Task> work)
    {
        lock (_gate)
        {
            // On a busy machine, the client may already have lost the lock by now.
            if (handle.HandleLostToken.IsCancellationRequested)
                return;
            if (_holders.TryGetValue(path, out (long Token, CancellationToken Lost, bool IsReleased) last))
            {
                Assert.True(last.IsReleased || last.Lost.IsCancellationRequested, $"{path} has two holders.");
                Assert.True(handle.FencingToken > last.Token, $"The token of {path} fell from {last.Token} to {handle.FencingToken}.");
            }

            _holders[path] = (handle.FencingToken, handle.HandleLostToken, false);
        }

        try
        {
            await work();
        }
        finally
        {
            lock (_gate)
            {
                if (_holders[path].Token == handle.FencingToken)
                    _holders[path] = _holders[path] with { IsReleased = true };
            }
        }
    }
}
