using Coordination.Protocol;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Backup;

namespace Coordination.Server.Runtime;

/// <content>The order of the loop's steps for the snapshot and restore commands.</content>
internal sealed partial class ReplicaLoop
{
    /// <summary>Writes a snapshot that includes everything applied so far, and returns its zxid once it is durable.</summary>
    /// <exception cref="InvalidOperationException">The server is not serving, or the snapshot could not be written.</exception>
    public async Task<Zxid> TakeSnapshotAsync()
    {
        Task<Zxid> written = await CallAsync((_, _) => _snapshots.Request()).ConfigureAwait(false);
        return await UnlessEndedAsync(written).ConfigureAwait(false);
    }

    /// <summary>Disconnects all clients of a standalone server and replaces its state. Returns the new last zxid.</summary>
    /// <param name="install">
    /// Makes the new state durable, on the log thread. After a <see cref="BackupException"/>, the server continues with the old state.
    /// </param>
    /// <exception cref="InvalidOperationException">The server has stopped or failed.</exception>
    public async Task<Zxid> RestoreAsync(Func<ReplicaLoopDependencies, RecoveredState> install)
    {
        TaskCompletionSource<Zxid> result = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await CallAsync((_, _) => SetRestoring(true)).ConfigureAwait(false);

        // This runs in a later iteration, so the last proposals of the old history are in the log's queue before the installation.
        await CallAsync((_, _) =>
        {
            _log.Submit(Install);
            return true;
        }).ConfigureAwait(false);
        return await UnlessEndedAsync(result.Task).ConfigureAwait(false);

        void Install()
        {
            try
            {
                Resume(install(_dependencies));
            }
            catch (BackupException e)
            {
                Resume(state: null);
                result.SetException(e);
            }
        }

        void Resume(RecoveredState? state) => PostBriefly(new LoopInput(LoopInputKind.Call, () =>
        {
            if (_lifetime.HasEnded)
                return;
            if (state is not null)
            {
                _replica.Restore(state);
                result.SetResult(state.LastZxid);
            }

            SetRestoring(false);
        }));
    }

    /// <summary>Stops or resumes every source of transactions and snapshots: clients, session expiry and container cleanup.</summary>
    private bool SetRestoring(bool isRestoring)
    {
        _dependencies.Restore.IsRestoring = _ticks.IsPaused = isRestoring;
        if (isRestoring)
        {
            _snapshots.Bar();
            _traffic.DisconnectSessions();
        }
        else
        {
            _snapshots.Allow();
        }

        return isRestoring;
    }

    private async Task<T> UnlessEndedAsync<T>(Task<T> task)
    {
        await Task.WhenAny(task, Faulted, _lifetime.Disposed).ConfigureAwait(false);
        return task.IsCompleted ? await task.ConfigureAwait(false) : throw _lifetime.EndedException();
    }
}
