using Coordination.Protocol;

namespace Coordination.Server.Consensus.Liveness;

/// <summary>Detects that this member's disk keeps trailing a healthy quorum, or has stopped completing fsyncs.</summary>
/// <remarks>
/// It times one entry at a time, from its commit to the local fsync. An entry that is committed before that fsync proves that the quorum
/// does not need this disk. An observer reports only a hanging disk, because it cannot see how long the quorum took.
/// </remarks>
internal sealed class SlowDiskDetector(PeerContext context, History history)
{
    private const int CheckInterval = 25;
    private const int MinTimeScale = 1500;
    private const int RecoveryTime = 5000;

    /// <summary>A late entry waits at least this many times as long as its commit took.</summary>
    private const int QuorumFactor = 4;

    /// <summary>The write rate that a healthy disk is assumed to reach, so that a large backlog is not mistaken for a slow disk.</summary>
    private const int BytesPerMillisecond = 10_000;

    private Sample? _timed;
    private Sample? _next;
    private Zxid? _last;
    private long _checkedAt;
    private long _lateAt;

    // How long the timed entry has waited since its commit, and the total for the late entries directly before it.
    private long _waited;
    private long _waitedBefore;
    private bool _isLate;

    // How long committed entries have waited since the last fsync ended, or null if none waits.
    private long? _stalled;
    private Zxid _persisted;

    // Since when proposals have been pending without any commit.
    private long? _uncommittedSince;
    private Zxid _committed;

    /// <summary>Whether the disk was found slow, and has not kept up for <see cref="RecoveryTime"/> since.</summary>
    public bool IsSlow { get; private set; }

    /// <summary>Whether committed entries have waited for one fsync as long as a leader may be silent.</summary>
    public bool IsStalled => _stalled >= TimeScale && _persisted == history.Persisted;

    /// <summary>Whether committed entries have waited for one fsync so long that clients should not wait for it.</summary>
    public bool IsHanging => _stalled >= HangLimit;

    /// <summary>How long clients should wait for this disk at most, in milliseconds.</summary>
    public long HangLimit => TimeScale * 2;

    public long NextCheckAt => _timed is { CommitTime: not null } || _stalled < HangLimit ? _checkedAt + CheckInterval : long.MaxValue;

    // An operator who raises the heartbeat timeout expects longer stalls, so the limits grow with it.
    private long TimeScale => Math.Max(MinTimeScale, context.Options.HeartbeatTimeout);

    private long LateLimit => TimeScale / 15;

    private long SlowCommitLimit => TimeScale / 6;

    private long TotalLimit => TimeScale * 4 / 3;

    /// <summary>Call this at the end of each event loop iteration, after its last append.</summary>
    public void Check()
    {
        if (context.Options.HeartbeatTimeout == 0)
            return;

        CountWait();
        WatchCommits();
        if (context.Status.State == PeerState.Observing)
            CheckAsObserver();

        // Slow fsyncs that are far apart do not add up.
        if (!IsSlow && context.Now - _lateAt > RecoveryTime)
            _waitedBefore = 0;
        if (context.Status is not { IsEstablished: true, State: not PeerState.Observing })
        {
            (_next, _last) = (null, null);
            if (_timed is not null)
                TimeNext(IsSlow ? _waitedBefore + _waited : 0);
            return;
        }

        if (_last is { } last && history.Last > last)
            _next = new Sample(history.Last, context.Now);
        (_timed, _next, _last) = (WithCommitTime(_timed), WithCommitTime(_next), history.Last);
        if (_timed is { } timed)
            Evaluate(timed);
        else
            TimeNext(_waitedBefore);
    }

    /// <summary>Counts only time in which the event loop ran punctually. A paused or starved process delays the log thread too.</summary>
    private void CountWait()
    {
        long elapsed = context.Now - _checkedAt;
        _checkedAt = context.Now;
        if (_timed is { CommitTime: not null } && elapsed <= 2 * CheckInterval)
            _waited += elapsed;

        if (history.Committed <= history.Persisted)
            _stalled = null;
        else if (_stalled is null || _persisted != history.Persisted)
            (_persisted, _stalled) = (history.Persisted, 0);
        else
            _stalled += Math.Min(elapsed, 2 * CheckInterval);
    }

    /// <summary>Notices a quorum that stalls after it has committed the timed entry, as when all members share their storage.</summary>
    private void WatchCommits()
    {
        if (_committed != history.Committed || history.Last == history.Committed)
            (_committed, _uncommittedSince) = (history.Committed, null);
        if (history.Last > history.Committed)
            _uncommittedSince ??= context.Now;
    }

    private void CheckAsObserver()
    {
        if (!IsHanging)
        {
            NoteKeepingUp();
            return;
        }

        if (!IsSlow)
            context.Note(PeerTraceKind.DiskSlow, context.Options.Sid, Invariant($"an fsync in '{context.Options.LogDirectory}' has taken {_stalled} ms"));
        (IsSlow, _lateAt) = (true, context.Now);
    }

    private Sample? WithCommitTime(Sample? sample) => sample is { CommitTime: null } open && open.Entry <= history.Committed
        ? open with { CommitTime = context.Now - open.AppendedAt }
        : sample;

    private void Evaluate(Sample timed)
    {
        long commitTime = timed.CommitTime ?? (context.Now - timed.AppendedAt);
        bool isQuorumSlow = commitTime > SlowCommitLimit || context.Now - _uncommittedSince > SlowCommitLimit;
        bool isPersisted = timed.Entry <= history.Persisted;
        if (isPersisted && _isLate)
            TimeNext(_waitedBefore + _waited);
        else if (isPersisted || isQuorumSlow)
            NoteKeepingUp();
        else if (IsLate(commitTime))
            NoteLate(commitTime);
    }

    private bool IsLate(long commitTime) =>
        _waited >= LateLimit
        && _waited >= QuorumFactor * commitTime
        && _waited >= history.BytesAfter(history.Persisted) / BytesPerMillisecond;

    private void NoteLate(long commitTime)
    {
        (_isLate, _lateAt) = (true, context.Now);
        long total = _waitedBefore + _waited;
        if (IsSlow || total < (_waitedBefore > 0 ? TotalLimit : HangLimit))
            return;

        IsSlow = true;
        context.Note(PeerTraceKind.DiskSlow, context.Options.Sid,
            Invariant($"fsyncs in '{context.Options.LogDirectory}' have trailed the quorum for {total} ms, while a commit takes {commitTime} ms"));
    }

    private void NoteKeepingUp()
    {
        TimeNext(waitedBefore: 0);
        if (!IsSlow || context.Now - _lateAt < RecoveryTime)
            return;

        IsSlow = false;
        context.Note(PeerTraceKind.DiskKeepsUp, context.Options.Sid, context.Options.LogDirectory);
    }

    private void TimeNext(long waitedBefore)
    {
        _timed = _next is { } next && next.Entry > history.Persisted ? next : null;
        (_next, _waited, _waitedBefore, _isLate) = (null, 0, waitedBefore, false);
    }

    /// <summary>A log entry. <c>CommitTime</c> is the milliseconds from its append to its commit, or null until then.</summary>
    private readonly record struct Sample(Zxid Entry, long AppendedAt, long? CommitTime = null);
}
