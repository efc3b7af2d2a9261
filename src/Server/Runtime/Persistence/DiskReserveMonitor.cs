using Coordination.Server.Diagnostics;
using Coordination.Server.Storage;

namespace Coordination.Server.Runtime.Persistence;

/// <summary>
/// Checks the free disk space, and notifies the event loop when it falls below the <see cref="DiskReserve"/> or recovers. Heavy writing
/// triggers extra checks, so that the disk cannot fill between two periodic ones. A check can block, so it never runs on the event loop.
/// </summary>
/// <param name="post">Receives <see cref="LoopInputKind.DiskReserve"/>.</param>
internal sealed class DiskReserveMonitor(DiskReserve reserve, Action<LoopInput> post, Action<Action> runInBackground, ServerLog log)
{
    /// <summary>The minimum number of written bytes that triggers a check.</summary>
    private const long SmallestBudget = 64 << 10;

    private readonly Lock _gate = new();
    private long _budget;
    private long _lastMoment;
    private int _isAsked;
    private volatile bool _isShort;
    private volatile bool _hasSpaceForSessions = true;

    /// <summary>Whether free space is so low that every file that recovery does not need should be deleted.</summary>
    public bool IsShort => _isShort;

    /// <summary>Whether the disk has space for new sessions. See <see cref="DiskReserve.HasSpaceForSessions"/>.</summary>
    public bool HasSpaceForSessions => _hasSpaceForSessions;

    /// <summary>
    /// Counts written bytes. When they reach half of the space that the last check found above the reserve, requests a background check.
    /// When they exceed all of that space, checks on the calling thread, because a busy machine can delay the background check until the
    /// disk is full.
    /// </summary>
    public void Wrote(long bytes)
    {
        long left = Interlocked.Add(ref _budget, -bytes);
        if (left >= 0)
            return;

        if (left < Volatile.Read(ref _lastMoment))
        {
            lock (_gate)
                Check();
        }
        else if (Interlocked.Exchange(ref _isAsked, 1) == 0)
        {
            runInBackground(CheckAsRequested);
        }
    }

    /// <summary>Whether a file of this size fits without using the reserve.</summary>
    public bool HasSpaceFor(long bytes)
    {
        CheckNow();
        lock (_gate)
            return reserve.Mark == 0 || reserve.Available >= bytes;
    }

    public bool HasSpaceForSnapshot(long bytes, bool freesSpace)
    {
        try
        {
            lock (_gate)
            {
                Check();
                return reserve.HasSpaceForSnapshot(bytes, freesSpace);
            }
        }
        catch (DiskException e)
        {
            log.DiskSpaceUnknown(e.Message);
            return true;
        }
    }

    public bool IsWorthSnapshot(long bytes, long gain)
    {
        lock (_gate)
        {
            Check();
            return reserve.IsWorthSnapshot(bytes, gain);
        }
    }

    /// <summary>Checks the disk. While space is low, every call asks for a purge, because more files may have become deletable.</summary>
    public void CheckPeriodically()
    {
        CheckNow();
        if (_isShort)
            post(new LoopInput(LoopInputKind.DiskShort));
    }

    /// <summary>Checks the disk, unless another thread is doing so.</summary>
    public void CheckNow()
    {
        // Do not wait for a running check: its result is recent enough, and a slow disk may block it for a long time.
        if (!_gate.TryEnter())
            return;
        try
        {
            Check();
        }
        finally
        {
            _gate.Exit();
        }
    }

    private void CheckAsRequested()
    {
        Volatile.Write(ref _isAsked, 0);
        CheckNow();
    }

    private void Check()
    {
        try
        {
            bool hasChanged = reserve.Check();
            _isShort = reserve.IsShort;
            _hasSpaceForSessions = reserve.HasSpaceForSessions;
            SetBudget(reserve.Mark == 0 ? long.MaxValue : reserve.Available);
            if (!hasChanged)
                return;
        }
        catch (DiskException e)
        {
            SetBudget(0);
            log.DiskSpaceUnknown(e.Message);
            return;
        }

        post(new LoopInput(LoopInputKind.DiskReserve, null, reserve.IsReached ? 1 : 0));
        if (reserve is { IsReached: true, LacksFiles: true })
            log.FewFilesLeft(reserve.FreeFiles);
        else
            log.DiskReserve(reserve.IsReached, reserve.Free, reserve.Mark);
    }

    private void SetBudget(long space)
    {
        long budget = Math.Max(space / 2, SmallestBudget);
        Volatile.Write(ref _lastMoment, Math.Min(budget - space, 0));
        Interlocked.Exchange(ref _budget, budget);
    }
}
