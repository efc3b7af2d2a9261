using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Replication;
using Coordination.Server.Storage;
using Coordination.Server.Tree;

namespace Coordination.Server.Runtime.Backup;

/// <summary>Runs the snapshot and restore commands, one at a time.</summary>
internal sealed class BackupService(ReplicaLoop loop, IDisk disk, StorageOptions storage, CoordinationServerOptions options, TimeProvider time)
    : IBackupService
{
    /// <summary>
    /// How long a command waits for the previous one. A client can send its next command before the server has closed the file that the
    /// client just downloaded.
    /// </summary>
    private static readonly TimeSpan BusyTimeout = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private Task _running = Task.CompletedTask;

    /// <inheritdoc/>
    public async Task<BackupSnapshot> TakeSnapshotAsync(CancellationToken cancellationToken)
    {
        // The command counts as running until the snapshot file is closed, because Windows cannot replace or delete an open file.
        TaskCompletionSource command = await BeginCommandAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            Zxid zxid = await loop.TakeSnapshotAsync().WaitAsync(cancellationToken).ConfigureAwait(false);
            DiskFileStream file = new(disk.Open(Path.Combine(storage.SnapshotFiles, DataFileName.Snapshot(zxid)), DiskOpenMode.Read));
            return new BackupSnapshot(zxid.Value, file.Length, file) { Closed = () => command.TrySetResult() };
        }
        catch (Exception e)
        {
            command.SetResult();
            if (e is InvalidOperationException or StorageException)
                throw new BackupException(BackupFailure.Unavailable, $"Cannot take a snapshot. {e.Message}", e);
            throw;
        }
    }

    /// <inheritdoc/>
    public async Task<long> RestoreAsync(Stream snapshot, CancellationToken cancellationToken)
    {
        if (loop.Learners is not null)
        {
            throw new BackupException(BackupFailure.EnsembleMember,
                "This server is a member of an ensemble, and a restore would make it diverge from the others. Stop all members, and "
                + "build their data directories with 'coordination restore'. See docs/server/backup.md.");
        }

        TaskCompletionSource command = await BeginCommandAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            int longestTimeout = await loop.CallAsync((replica, _) => LongestTimeout(replica)).ConfigureAwait(false);
            SnapshotUpload upload = new(disk, storage, options.DiskReserve, options.MemoryBudget);
            (LoadedTree content, Zxid newest) = await upload.LoadAsync(snapshot, cancellationToken).ConfigureAwait(false);
            cancellationToken.ThrowIfCancellationRequested();
            List<string> revoked = await loop.CallAsync(static (replica, _) => RevocationList.KeysIn(replica.State.Tree)).ConfigureAwait(false);
            Zxid last = await loop.RestoreAsync(dependencies =>
            {
                RestoreInstaller installer = new(dependencies.Storage, disk, storage);
                RecoveredState state = installer.Install(content, newest, longestTimeout, dependencies.Clock.Now.WallMilliseconds, revoked);
                dependencies.Log.Runtime.Restored(newest, state.LastZxid, RestoredState.HoldOf(state));
                return state;
            }).ConfigureAwait(false);
            return last.Value;
        }
        catch (InvalidOperationException e)
        {
            throw new BackupException(BackupFailure.Unavailable, $"The restore did not complete. {e.Message}", e);
        }
        finally
        {
            command.SetResult();
        }
    }

    /// <summary>The longest timeout that any session can have. An existing session can exceed a maximum that was lowered later.</summary>
    private int LongestTimeout(Replica replica) => replica.State.Sessions.Ordered()
        .Select(static session => session.TimeoutMilliseconds)
        .Append((int)options.EffectiveMaxSessionTimeout.TotalMilliseconds)
        .Max();

    /// <summary>Waits for the previous command to end. The caller must complete the returned source when its own command ends.</summary>
    private async Task<TaskCompletionSource> BeginCommandAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            Task running;
            lock (_gate)
            {
                running = _running;
                if (running.IsCompleted)
                {
                    TaskCompletionSource command = new(TaskCreationOptions.RunContinuationsAsynchronously);
                    _running = command.Task;
                    return command;
                }
            }

            try
            {
                await running.WaitAsync(BusyTimeout, time, cancellationToken).ConfigureAwait(false);
            }
            catch (TimeoutException e)
            {
                throw new BackupException(BackupFailure.Busy, "Another snapshot or restore command is running. Try again when it has ended.", e);
            }
        }
    }
}
