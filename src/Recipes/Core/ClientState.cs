using System.Collections.Concurrent;
using System.Reactive;
using System.Reactive.Subjects;
using System.Runtime.CompilerServices;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>The state that all recipes of one client share. It lives as long as the client. Lock a plain dictionary to use it.</summary>
internal sealed class ClientState
{
    private static readonly ConditionalWeakTable<ICoordinationClient, ClientState> OfClients = [];

    public LocalQueues LocalQueues { get; } = new();

    public Admission Admission { get; } = new();

    public LockDenials LockDenials { get; } = new();

    /// <summary>Emits when a quota refuses a lock, an election or a registration. Several threads can emit at once.</summary>
    public Subject<Unit> QuotaRefusals { get; } = new();

    public HolderReport HolderReport { get; } = new();

    public LongWaitReport LongWaitReport { get; } = new();

    public DeadlockReport Deadlocks { get; } = new();

    public WaitNotes WaitNotes { get; } = new();

    public Dictionary<ZnodePath, UpdateQueue> UpdateQueues { get; } = [];

    public Dictionary<(ZnodePath Path, int MaxCount), EntryLockBypass> EntryLockBypasses { get; } = [];

    public ConcurrentDictionary<ZnodePath, object> KeptPaths { get; } = new();

    public ConcurrentDictionary<Task, ZnodePath> PendingRemovals { get; } = new();

    /// <summary>The running recipes whose work has been failing at some time, with their paths.</summary>
    public ConcurrentDictionary<FailureTracker, ZnodePath> FailureTrackers { get; } = new();

    /// <summary>ZooKeeper before 3.7 closes the connection when a client asks for its identity, so such a client asks only once.</summary>
    public bool ServerLacksWhoAmI { get; set; }

    public static ClientState Of(ICoordinationClient client) => OfClients.GetValue(client, static _ => new());

    public void WriteFailed(Exception failure)
    {
        if (failure is CoordinationException { Code: ErrorCode.QuotaExceeded })
            QuotaRefusals.OnNext(default);
    }
}
