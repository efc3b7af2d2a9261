using Coordination.Server.Consensus.Integrity;
using Coordination.Server.Storage;

namespace Coordination.Server.Runtime.Peers;

/// <summary>Writes the newest <see cref="CommitRecord"/> a few milliseconds after it changes, so that no client waits for it.</summary>
internal sealed class CommitRecorder(CommitRecordFile file) : IDisposable
{
    private static readonly TimeSpan Delay = TimeSpan.FromMilliseconds(5);

    private readonly Lock _state = new();
    private readonly Lock _writing = new();
    private ITimer? _timer;
    private CommitRecord? _pending;
    private (Guid Id, HistoryTraits Traits) _synced;
    private bool _isDisposed;

    /// <summary>Schedules a write of a newer commit record, without waiting for the disk.</summary>
    public void Post(in CommitRecord record)
    {
        lock (_state)
        {
            if (_isDisposed)
                return;
            _timer ??= TimeProvider.System.CreateTimer(
                static recorder => ((CommitRecorder)recorder!).Flush(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
            if (_pending is null)
                _timer.Change(Delay, Timeout.InfiniteTimeSpan);
            _pending = record;
        }
    }

    /// <summary>Writes any pending record. The file is not touched afterwards.</summary>
    public void Dispose()
    {
        lock (_state)
        {
            _isDisposed = true;
            _timer?.Dispose();
        }

        Flush();
    }

    private void Flush()
    {
        // Take the pending record only while holding _writing. If a write hangs, the next record then stays pending, so Post does not
        // restart the timer and block more threads.
        lock (_writing)
        {
            CommitRecord? next;
            lock (_state)
                (next, _pending) = (_pending, null);
            if (next is not { } record)
                return;

            try
            {
                file.Write(record, sync: (record.Id, record.Traits) != _synced);
                _synced = (record.Id, record.Traits);
            }
            catch (DiskException)
            {
                // Ignore the error: the older record is still valid, and the next commit retries. If the disk is failing, a log write stops
                // the server.
            }
        }
    }
}
