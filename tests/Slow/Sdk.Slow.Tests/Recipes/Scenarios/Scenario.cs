
namespace Coordination.Recipes.Tests;

/// <summary>
/// One client's complete use of a recipe, plus the invariants that must hold under any fault. A scenario runs many times, with one fault
/// injected at a different point each time. It may throw only the exceptions that the recipe documents.
/// </summary>
internal abstract class Scenario
{
    public static readonly IReadOnlyDictionary<string, Func<Scenario>> All = new Dictionary<string, Func<Scenario>>(StringComparer.Ordinal)
    {
        ["lock"] = static () => HoldScenario.Lock,
        ["write lock"] = static () => HoldScenario.WriteLock,
        ["read lock"] = static () => HoldScenario.ReadLock,
        ["downgrade"] = static () => HoldScenario.Downgrade,
        ["semaphore"] = static () => HoldScenario.Semaphore,
        ["several leases"] = static () => HoldScenario.Leases,
        ["bare lock"] = static () => HoldScenario.BareLock,
        ["composite lock"] = static () => HoldScenario.Composite,
        ["revocation"] = static () => new RevocationScenario(),
        ["latch"] = static () => HoldScenario.Latch,
        ["selector"] = static () => HoldScenario.Selector,
        ["hand-over"] = static () => new HandoverScenario(),
        ["elected service"] = static () => new ElectedServiceScenario(),
        ["queue"] = static () => new QueueScenario(),
        ["barrier"] = static () => new BarrierScenario(),
        ["double barrier"] = static () => new DoubleBarrierScenario(),
        ["job lease"] = static () => new JobLeaseScenario(),
        ["group"] = static () => new GroupScenario(),
        ["partitioner"] = static () => new PartitionerScenario(),
        ["shared count"] = static () => new SharedCountScenario(),
        ["counter"] = static () => new CounterScenario(),
        ["ephemeral node"] = static () => new PersistentNodeScenario(ephemeral: true),
        ["persistent node"] = static () => new PersistentNodeScenario(ephemeral: false),
        ["time-to-live node"] = static () => new TimeToLiveScenario(),
        ["registration"] = static () => new RegistrationScenario(),
        ["data protection keys"] = static () => new DataProtectionScenario(),
        ["caches"] = static () => new CacheScenario(),
        ["picker"] = static () => new PickerScenario(),
        ["configuration"] = static () => new ConfigurationScenario(),
    };

    /// <summary>The names of the scenarios that only watch changes, and so make no write whose outcome could be unknown.</summary>
    private static readonly string[] Followers = ["caches", "picker", "configuration"];

    public static TheoryData<string> Names => [.. All.Keys];

    public static TheoryData<string> Writers => [.. All.Keys.Except(Followers, StringComparer.Ordinal)];

    public virtual Task PrepareAsync(ScenarioContext context) => Task.CompletedTask;

    /// <summary>Runs the other clients' activity until <paramref name="stop"/> is cancelled.</summary>
    public virtual Task RunCompetitorAsync(ScenarioContext context, CancellationToken stop) => Task.CompletedTask;

    /// <summary>Runs the client under test, which the fault affects. Completes when that client has released everything.</summary>
    public abstract Task RunWorkloadAsync(ScenarioContext context, CancellationToken cancellationToken);

    /// <summary>Waits for the state that the other clients must reach after the client under test has finished.</summary>
    public virtual Task AfterwardsAsync(ScenarioContext context) => Task.CompletedTask;

    /// <summary>Asserts the final state after all clients have left.</summary>
    public abstract Task CheckAsync(ScenarioContext context);

    /// <summary>Runs blocking work on a dedicated thread, because many concurrent runs would exhaust the thread pool.</summary>
    protected static Task<T> OnOwnThreadAsync<T>(Func<T> work) =>
        Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
}
