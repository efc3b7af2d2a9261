using System.Collections.Concurrent;
using System.Diagnostics;
using Coordination.Client;
using Coordination.Proof.Tests.Recording;

namespace Coordination.Proof.Tests.Sdk;

/// <summary>Runs the work of holders, and checks that no more of them work at once than the recipe allows.</summary>
internal sealed class SectionRecorder
{
    /// <summary>How long a holder takes to stop after a loss. It is longer than a reconnect, and shorter than the session's safety margin.</summary>
    private static readonly TimeSpan StopTime = TimeSpan.FromMilliseconds(400);

    private readonly ConcurrentQueue<GuardedSection> _sections = new();

    private static TimeSpan Now => Stopwatch.GetElapsedTime(0);

    /// <summary>Works briefly. Work after the time that <paramref name="safeFor"/> promised does not count, because a busy machine can pause any holder.</summary>
    public async Task WorkAsync(long fencingToken, Func<TimeSpan> safeFor, CancellationToken lost)
    {
        TimeSpan begin = Now;
        TimeSpan promised = begin + safeFor();
        if (promised == begin)
            return;

        await Task.Delay(60, CancellationToken.None);
        if (lost.IsCancellationRequested)
            await Task.Delay(StopTime, CancellationToken.None);
        TimeSpan end = Now;
        _sections.Enqueue(new("a holder", 0, 0, fencingToken, begin, end < promised ? end : promised, lost.IsCancellationRequested));
    }

    /// <summary>Works in steps until it is canceled, and is slow to stop. Only the promised time counts, as in <see cref="WorkAsync"/>.</summary>
    public async Task WorkUntilCanceledAsync(IFenced holder, Action step, CancellationToken stop)
    {
        TimeSpan begin = Now;
        TimeSpan promised = begin;
        while (!stop.IsCancellationRequested)
        {
            TimeSpan now = Now;
            if (holder.SafeFor is { Ticks: > 0 } safeFor)
                promised = now + safeFor;
            await Task.Delay(60, CancellationToken.None);
            step();
        }

        await Task.Delay(StopTime, CancellationToken.None);
        TimeSpan end = Now;
        if (promised > begin)
            _sections.Enqueue(new("a holder", 0, 0, holder.FencingToken, begin, end < promised ? end : promised, holder.HandleLostToken.IsCancellationRequested));
    }

    public IEnumerable<string> ExclusionViolations() => SectionHistory.Violations([.. _sections.OrderBy(static section => section.Begin)]);

    public IEnumerable<string> CountViolations(int allowed) =>
        from section in _sections
        let holders = _sections.Count(other => other.Begin <= section.Begin && section.Begin < other.End)
        where holders > allowed
        select $"{holders} holders worked at once";
}
