using System.Collections.Concurrent;
using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Storage;
using Coordination.Testing;

namespace Coordination.Server.Tests.Histories;

/// <summary>A client history recorded under faults, together with the ensemble's final log.</summary>
internal sealed class RecordedHistory
{
    private const int Clients = 8;

    /// <summary>
    /// The maximum history length, as a multiple of the requested length. A fast machine keeps adding operations during a fault, and
    /// <c>SearchChecker</c> can check only a limited number.
    /// </summary>
    private const int MaxTimes = 3;

    private readonly ConcurrentQueue<HistoryOperation> _operations = new();
    private readonly TaskCompletionSource _enough = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _tooMany = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly int _wanted;
    private readonly int _seed;
    private readonly MemberLog _log;
    private int _count;

    private RecordedHistory(int seed, int wanted, MemberLog log)
    {
        _seed = seed;
        _wanted = wanted;
        _log = log;
    }

    public IReadOnlyList<HistoryOperation> Operations { get; private set; } = [];

    /// <summary>The zxid of each logged request, except those rejected because their session had moved or expired.</summary>
    public Dictionary<(long Session, int Xid), long> Log { get; } = [];

    public int Epochs { get; private set; }

    public int Moves { get; private set; }

    public int Faults { get; private set; }

    public static async Task<RecordedHistory> RecordAsync(int seed, int operations, MemberLog log, CancellationToken cancellationToken)
    {
        RecordedHistory history = new(seed, operations, log);
        using TempDirectory directory = new("history-");
        EmbeddedEnsembleOptions options = new()
        {
            DataDirectory = directory.Path,
            TickTime = TimeSpan.FromMilliseconds(100),
            SyncLimit = 6,
            InitLimit = 50,
            LoggerFactory = log,
        };
        long last;
        await using (EmbeddedEnsemble ensemble = await EmbeddedEnsemble.StartAsync(3, options, cancellationToken))
            last = await history.RunAsync(ensemble, cancellationToken);
        history.ReadLog(Path.Combine(directory.Path, last.ToString()));
        return history;
    }

    private async Task<long> RunAsync(EmbeddedEnsemble ensemble, CancellationToken cancellationToken)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        HistoryClient[] clients = [.. Enumerable.Range(0, Clients).Select(i => new HistoryClient(i, unchecked((_seed * 31) + i), ensemble.Members, Add))];
        Task[] running = [.. clients.Select(client => Task.Run(() => client.RunAsync(stop.Token), CancellationToken.None))];
        Task ending = EndInTimeAsync(stop);
        var faults = new FaultDriver(ensemble, _seed, _log);
        while (!_tooMany.Task.IsCompleted && (!_enough.Task.IsCompleted || Faults < 3 || clients.Sum(static client => client.Moves) == 0))
        {
            await faults.NextAsync(cancellationToken);
            Faults++;
        }

        await stop.CancelAsync();
        await Task.WhenAll([.. running, ending]);
        Operations = [.. _operations];
        Moves = clients.Sum(static client => client.Moves);
        EmbeddedMember leader = await ensemble.WaitForLeaderAsync(cancellationToken);
        Epochs = leader.Epoch;
        return leader.Id;
    }

    private async Task EndInTimeAsync(CancellationTokenSource stop)
    {
        TaskCompletionSource stopped = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await using CancellationTokenRegistration registration = stop.Token.Register(stopped.SetResult);
        await Task.WhenAny(_tooMany.Task, stopped.Task);
        await stop.CancelAsync();
    }

    private void Add(HistoryOperation operation)
    {
        _operations.Enqueue(operation);
        int count = Interlocked.Increment(ref _count);
        if (count == _wanted)
            _enough.TrySetResult();
        if (count == MaxTimes * _wanted)
            _tooMany.TrySetResult();
    }

    private void ReadLog(string directory)
    {
        StorageOptions storage = new() { DataDirectory = directory };
        new LogReader(PhysicalDisk.Instance, storage.LogFiles, storage.MaxEntryLength).Read(Zxid.Zero, (zxid, entry) =>
        {
            Transaction transaction = TransactionCodec.Read(entry);
            if (transaction.Record is not ErrorTransaction { Code: ErrorCode.SessionMoved or ErrorCode.SessionExpired })
                Log[(transaction.Header.SessionId, transaction.Header.Cxid)] = zxid.Value;
        });
    }
}
