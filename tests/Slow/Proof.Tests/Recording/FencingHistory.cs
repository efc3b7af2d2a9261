using Coordination.Proof.Worker.Recording;

namespace Coordination.Proof.Tests.Recording;

/// <summary>One pause of a process, timed by the test. The process did not run between the two times.</summary>
/// <param name="Stopped">A time after all threads of the process were seen to be stopped.</param>
/// <param name="Resumed">A time before the process was resumed.</param>
internal sealed record ProcessPause(int Process, TimeSpan Stopped, TimeSpan Resumed)
{
    public TimeSpan Length => Resumed - Stopped;
}

/// <summary>
/// Checks the fencing guarantees against the guarded resource's reports, the holders' lock checks and the process pauses.
/// </summary>
/// <param name="events">All events in order of arrival. The resource's events arrive in the order in which it processed them.</param>
/// <param name="sessionTimeout">A holder that was paused for longer than this has lost its session.</param>
internal sealed class FencingHistory(IReadOnlyList<WorkerEvent> events, IReadOnlyList<ProcessPause> pauses, TimeSpan sessionTimeout)
{
    public IReadOnlyList<WorkerEvent> Accepted { get; } = [.. events.Where(report => report.Kind == WorkerEventKind.Accepted)];

    public IReadOnlyList<WorkerEvent> Refused { get; } = [.. events.Where(report => report.Kind == WorkerEventKind.Refused)];

    /// <summary>The first check that each holder made of its lock ownership after a pause longer than the session timeout.</summary>
    public IReadOnlyList<WorkerEvent> ChecksAfterLongPauses { get; } =
    [
        .. pauses.Where(pause => pause.Length > sessionTimeout).SelectMany(pause => FirstChecksAfter(events, pause)),
    ];

    /// <summary>The first check that each holder made of its lock ownership after a pause no longer than the session timeout.</summary>
    public IReadOnlyList<WorkerEvent> ChecksAfterShortPauses { get; } =
    [
        .. pauses.Where(pause => pause.Length <= sessionTimeout).SelectMany(pause => FirstChecksAfter(events, pause)),
    ];

    public IReadOnlyList<string> Violations() => [.. OrderViolations(), .. RejectionViolations(), .. CheckViolations()];

    private IEnumerable<string> OrderViolations()
    {
        long highest = long.MinValue;
        var owners = new Dictionary<long, string>();
        foreach (WorkerEvent report in Accepted)
        {
            if (report.FencingToken < highest)
                yield return $"an operation of {report.Section} with token {report.FencingToken} was accepted after one with {highest}";
            if (owners.TryGetValue(report.FencingToken, out string? owner) && !string.Equals(owner, report.Section, StringComparison.Ordinal))
                yield return $"{report.Section} and {owner} both used token {report.FencingToken}";
            owners[report.FencingToken] = report.Section;
            highest = Math.Max(highest, report.FencingToken);
        }
    }

    private IEnumerable<string> RejectionViolations()
    {
        foreach (WorkerEvent report in Refused)
        {
            if (report.FencingToken >= report.HighestToken)
                yield return $"{report.Section} was rejected with token {report.FencingToken}, but the highest seen was {report.HighestToken}";
            if (report.SessionAlive)
                yield return $"{report.Section} was rejected with token {report.FencingToken} while its session was alive";
        }
    }

    private IEnumerable<string> CheckViolations()
    {
        foreach (WorkerEvent report in ChecksAfterLongPauses)
        {
            HoldCheck check = report.Look!;
            if (check.SafeFor > TimeSpan.Zero)
                yield return $"{report.Section} had {check.SafeFor.TotalMilliseconds:f0} ms of safe time after its session timed out";
            if (check.Confirmed)
                yield return $"{report.Section} was confirmed after a pause longer than its session timeout";
        }

        // A transaction that is conditional on holding the lock must not commit if the holder knew that its lock was lost, or if the
        // resource had already rejected the holder.
        ILookup<string, WorkerEvent> rejections = Refused.ToLookup(report => report.Section, StringComparer.Ordinal);
        foreach (WorkerEvent report in events.Where(report => report.Kind == WorkerEventKind.Look && report.Look!.GuardedWriteDone))
        {
            if (report.Look!.SafeFor <= TimeSpan.Zero || rejections[report.Section].Any(rejection => rejection.At < report.Look.Before))
                yield return $"a guarded transaction of {report.Section} was committed although its lock was lost";
        }
    }

    private static IEnumerable<WorkerEvent> FirstChecksAfter(IReadOnlyList<WorkerEvent> events, ProcessPause pause) =>
        events
            .Where(report => report.Kind == WorkerEventKind.Look && report.Process == pause.Process)
            .GroupBy(report => report.Section, StringComparer.Ordinal)
            .Where(section => events.Any(enter =>
                enter.Kind == WorkerEventKind.Enter
                && string.Equals(enter.Section, section.Key, StringComparison.Ordinal)
                && enter.At < pause.Stopped))
            .Select(section => section.Where(check => check.Look!.Before > pause.Stopped).MinBy(check => check.Look!.Before))
            .OfType<WorkerEvent>();
}
