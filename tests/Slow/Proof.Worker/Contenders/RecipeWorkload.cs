using System.Globalization;
using System.Reactive.Linq;
using System.Reactive.Threading.Tasks;
using Coordination.Client;
using Coordination.Recipes;

namespace Coordination.Proof.Worker.Contenders;

/// <summary>The workload of <c>CuratorWorkload.java</c>, run with Coordination's recipes on one client.</summary>
internal sealed class RecipeWorkload : IAsyncDisposable
{
    /// <summary>The number of contenders per Curator client.</summary>
    public const int CuratorContenders = 12;

    /// <summary>The number of contenders per Coordination client: the same as Curator's, plus two for a lock with kazoo's naming.</summary>
    public const int Contenders = CuratorContenders + 2;

    private readonly CancellationTokenSource _stop = new();
    private readonly CoordinationClient _client;
    private readonly IExclusionChecker _checker;
    private readonly string _name;
    private readonly List<ContenderId> _contenders = [];
    private readonly Task _workers;

    /// <summary>Starts all contenders on a shared client. The checker knows them by the process name <paramref name="name"/>.</summary>
    public RecipeWorkload(CoordinationClient client, IExclusionChecker checker, string name, int leases)
    {
        (_client, _checker, _name) = (client, checker, name);
        IDistributedLock mutex = client.CreateLock("/crowd/lock");
        IDistributedReaderWriterLock shared = client.CreateReaderWriterLock("/crowd/rw");
        IDistributedSemaphore semaphore = client.CreateSemaphore("/crowd/semaphore", leases);
        var stock = new LockOptions { Naming = ContenderNaming.Kazoo };
        IDistributedLock stockMutex = client.CreateLock("/crowd/stock", stock);
        IDistributedReaderWriterLock stockShared = client.CreateReaderWriterLock("/crowd/stock", stock);
        _workers = Task.WhenAll(
            RunAsync("lock", async contender => await VisitAsync(contender, await mutex.AcquireAsync(cancellationToken: _stop.Token))),
            RunAsync("rw", async contender => await WriteAsync(contender, await shared.AcquireWriteLockAsync(cancellationToken: _stop.Token))),
            RunAsync("rw", async contender => await ReadAsync(contender, await shared.AcquireReadLockAsync(cancellationToken: _stop.Token))),
            RunAsync("stock", async contender => await VisitAsync(contender, await stockMutex.AcquireAsync(cancellationToken: _stop.Token))),
            RunAsync("stock", async contender => await VisitAsync(contender, await stockShared.AcquireWriteLockAsync(cancellationToken: _stop.Token))),
            RunAsync("semaphore", contender => TakeLeaseAsync(contender, semaphore)),
            RunAsync("semaphore", contender => TakeLeaseAsync(contender, semaphore)),
            LeadAsync("latch", ElectionLayout.Latch),
            LeadAsync("selector", ElectionLayout.Selector),
            CountAsync(),
            CountLongAsync(),
            ChangeValueAsync(),
            RunAsync("gate", contender => DoAsync(contender, () => client.CreateBarrier("/crowd/gate").WaitAsync(cancellationToken: _stop.Token).AsTask())),
            DiscoverAsync());
    }

    /// <summary>Whether a holder stays in its critical section until the lock is lost.</summary>
    public bool Lingers { get; set; }

    public async ValueTask DisposeAsync()
    {
        // Do not dispose the token source: a test calls this method twice, before it checks for leftover znodes and again at the end.
        await _stop.CancelAsync();
        await _workers;
        _contenders.ForEach(_checker.Forget);
    }

    private async Task LeadAsync(string section, ElectionLayout layout)
    {
        await using ILeaderLatch latch = _client.CreateLeaderLatch(
            $"/crowd/{section}", new LeaderLatchOptions { ParticipantId = _name, Layout = layout });
        await RunAsync(section, async contender =>
        {
            await using LeaderTerm term = await latch.WaitForLeadershipAsync(_stop.Token);
            await VisitAsync(contender, exclusive: true, term.HandleLostToken);
        });
    }

    private Task CountAsync()
    {
        IDistributedCounter count = _client.CreateCounter("/crowd/count", CounterLayout.Int32);
        return RunAsync("count", contender => DoAsync(contender, async () => _ = (await count.AddAsync(1, _stop.Token)).Value));
    }

    private Task CountLongAsync()
    {
        IDistributedCounter count = _client.CreateCounter("/crowd/long");
        return RunAsync("long", contender => DoAsync(contender, async () => _ = (await count.AddAsync(1, _stop.Token)).Value));
    }

    private async Task ChangeValueAsync()
    {
        await using ISharedValue<string> value = _client.CreateSharedText("/crowd/value");
        await RunAsync("value", contender => DoAsync(contender, async () =>
            await value.UpdateAsync(static text => (int.Parse(text, CultureInfo.InvariantCulture) + 1).ToString(CultureInfo.InvariantCulture), _stop.Token)));
    }

    /// <summary>Registers a service instance, and checks that discovery lists both it and Curator's instances.</summary>
    private async Task DiscoverAsync()
    {
        await using IServiceRegistration registration = _client.RegisterService(
            new() { Name = "crowd", Id = _name, Address = "127.0.0.1", Port = 1 }, "/crowd/services");
        IServiceDirectory directory = _client.CreateServiceDirectory("/crowd/services");
        await RunAsync("discovery", async contender =>
        {
            IReadOnlyList<ServiceInstance> all = await directory.GetInstancesAsync("crowd", _stop.Token);
            if (all.Any(one => one.Id == _name) && all.Any(static one => one.Id.StartsWith("java", StringComparison.Ordinal)))
                await VisitAsync(contender, exclusive: false, CancellationToken.None);
            await Task.Delay(5, _stop.Token);
        });
    }

    /// <summary>Runs an operation, and reports its start and completion to <see cref="IExclusionChecker"/>.</summary>
    private async Task DoAsync(ContenderId contender, Func<Task> work)
    {
        await _checker.EnterAsync(contender, exclusive: false, static () => true);
        await work();
        await _checker.LeaveAsync(contender);

        // Leave time for other clients: counters and shared values are not fair, and kazoo's counter backs off longer after each conflict.
        await Task.Delay(20, _stop.Token);
    }

    private async Task TakeLeaseAsync(ContenderId contender, IDistributedSemaphore semaphore)
    {
        await using IDistributedSemaphoreHandle lease = await semaphore.AcquireAsync(cancellationToken: _stop.Token);
        await VisitAsync(contender, exclusive: false, lease.HandleLostToken);
    }

    /// <summary>Writes, and then downgrades to a read lock without admitting another writer.</summary>
    private async Task WriteAsync(ContenderId contender, IDistributedWriteLockHandle handle)
    {
        await using IDistributedWriteLockHandle writing = handle;
        await _checker.EnterAsync(contender, exclusive: true, BeliefIn(writing.HandleLostToken));
        try
        {
            await StayAsync(writing.HandleLostToken);

            // Report the downgrade first, because other readers enter as soon as the writer's znode is deleted.
            await _checker.DowngradeAsync(contender);
            await using IDistributedLockHandle reading = await writing.DowngradeToReadLockAsync();
            await StayAsync(reading.HandleLostToken);
            await _checker.LeaveAsync(contender);
        }
        finally
        {
            await _checker.LeaveAsync(contender);
        }
    }

    private async Task VisitAsync(ContenderId contender, IDistributedLockHandle handle)
    {
        await using IDistributedLockHandle held = handle;
        await VisitAsync(contender, exclusive: true, handle.HandleLostToken);
    }

    private async Task ReadAsync(ContenderId contender, IDistributedLockHandle handle)
    {
        await using IDistributedLockHandle held = handle;
        await VisitAsync(contender, exclusive: false, handle.HandleLostToken);
    }

    private async Task VisitAsync(ContenderId contender, bool exclusive, CancellationToken lost)
    {
        await _checker.EnterAsync(contender, exclusive, BeliefIn(lost));
        await StayAsync(lost);
        await _checker.LeaveAsync(contender);
    }

    /// <summary>
    /// Returns a function that reports whether the holder still trusts its lock. It checks the session deadline as well as the cancellation
    /// token that signals a lost lock, because that token can fire late in a CPU-starved process.
    /// </summary>
    private Func<bool> BeliefIn(CancellationToken lost)
    {
        SessionInfo session = _client.Session;
        return () => !lost.IsCancellationRequested && session.SafeFor > TimeSpan.Zero;
    }

    private async Task StayAsync(CancellationToken lost) =>
        await Task.Delay(Lingers && lost.CanBeCanceled ? Timeout.Infinite : 1, lost).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private async Task RunAsync(string section, Func<ContenderId, Task> iteration)
    {
        ContenderId contender;
        lock (_contenders)
        {
            contender = new(_name, section, _contenders.Count);
            _contenders.Add(contender);
        }

        await _checker.JoinAsync(contender);
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                await iteration(contender);
            }
            catch (OperationCanceledException) when (_stop.IsCancellationRequested)
            {
                return;
            }
            catch (CoordinationException)
            {
                // The test has cut this client's connection.
                Task connected = _client.SessionChanges.FirstAsync(static change => change.State == SessionState.Connected).ToTask(_stop.Token);
                await connected.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }
}
