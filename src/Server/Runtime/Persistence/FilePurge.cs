using Coordination.Server.Storage;

namespace Coordination.Server.Runtime.Persistence;

/// <summary>
/// Deletes old snapshots and logs if purging is on. It runs on the snapshot writer's thread after each snapshot, and on its own thread when
/// disk space is low.
/// </summary>
/// <param name="post">Posts faults, and calls of <paramref name="endLog"/>, to the event loop.</param>
/// <param name="runInBackground">Runs work on the shared <see cref="StatisticsThread"/>, which ends before this object is disposed.</param>
/// <param name="endLog">Ends the current log file, which triggers a snapshot. It must run on the event loop.</param>
internal sealed class FilePurge(
    Action<LoopInput> post, Action<Action> runInBackground, ReplicaLoopDependencies dependencies, DiskReserveMonitor reserve, Action endLog)
    : IDisposable
{
    private readonly ManualResetEventSlim _stopping = new(initialState: false, spinCount: 0);
    private Thread? _thread;

    /// <summary>Purges on the calling thread. A failure is only logged, because the next snapshot tries again.</summary>
    /// <param name="stopping">Set when the server is waiting for the purge to end.</param>
    /// <param name="forLagging">Whether the disk has space for logs that only lagging members need.</param>
    /// <param name="isShort">Whether to keep only the files that recovery needs.</param>
    /// <exception cref="DiskSyncException">The state of the disk is unknown. This is fatal.</exception>
    public static void Run(ReplicaLoopDependencies dependencies, ManualResetEventSlim stopping, bool forLagging, bool isShort)
    {
        if (!dependencies.Purge)
            return;

        try
        {
            if (isShort)
                dependencies.Storage.PurgeToNewest(pause => stopping.Wait(pause), () => stopping.IsSet);
            else
                dependencies.Storage.Purge(pause => stopping.Wait(pause), forLagging, () => stopping.IsSet);
        }
        catch (StorageException e) when (e is not DiskSyncException)
        {
            dependencies.Log.NotPurged(e.Message);
        }
    }

    /// <summary>Starts a purge on its own thread, unless one is running.</summary>
    /// <param name="snapshot">The estimated size of a snapshot to take afterward if that would free space, or null to take none.</param>
    public void Begin(long? snapshot)
    {
        if (dependencies.Purge)
            runInBackground(() => StartThread(snapshot));
    }

    /// <summary>Waits for a running purge, because the data directory is about to be released.</summary>
    public void Dispose()
    {
        _stopping.Set();
        if (_thread != Thread.CurrentThread)
            _thread?.Join();
    }

    /// <summary>
    /// Starts a dedicated purge thread, because a purge would occupy the shared <see cref="StatisticsThread"/> for too long. This method
    /// itself runs on that shared thread, because starting a thread could block the event loop.
    /// </summary>
    private void StartThread(long? snapshot)
    {
        if (_thread is { IsAlive: true })
            return;

        Thread thread = new(() => RunOnThread(snapshot)) { IsBackground = true, Name = "Coordination purge" };
        try
        {
            thread.Start();
            _thread = thread;
        }
        catch (Exception e) when (e is OutOfMemoryException or ThreadStartException)
        {
            // No thread could be started. The next disk check tries again.
            dependencies.Log.NotPurged(e.Message);
        }
    }

    private void RunOnThread(long? snapshot)
    {
        try
        {
            Run(dependencies, _stopping, forLagging: false, isShort: true);
            if (snapshot is { } bytes && !_stopping.IsSet && SnapshotFreesSpace(bytes))
                post(new LoopInput(LoopInputKind.Call, endLog));
        }
        catch (Exception e)
        {
            post(new LoopInput(LoopInputKind.Fault, e));
        }
    }

    /// <summary>Whether a new snapshot would free enough space, and fits on the disk alongside the files that it replaces.</summary>
    private bool SnapshotFreesSpace(long bytes)
    {
        try
        {
            long gain = dependencies.Storage.BytesNeeded() - bytes;
            return reserve.IsWorthSnapshot(bytes, gain) && reserve.HasSpaceForSnapshot(bytes, freesSpace: true);
        }
        catch (StorageException e) when (e is not DiskSyncException)
        {
            dependencies.Log.NotPurged(e.Message);
            return false;
        }
    }
}
