using Coordination.Proof.Worker.Evidence;

namespace Coordination.Proof.Tests.Evidence;

/// <summary>One pause of a process, timed by the test. The process did not run between the two instants.</summary>
/// <param name="Stopped">An instant after all its threads were seen to be stopped.</param>
/// <param name="Resumed">An instant before it was resumed.</param>
internal sealed record ProcessPause(int Process, TimeSpan Stopped, TimeSpan Resumed)
{
    public TimeSpan Length => Resumed - Stopped;
}

/// <summary>
/// Checks the fencing guarantees against the guarded resource's reports, the holders' lock checks and the process pauses.
/// </summary>
/// <param name="events">All events in order of arrival. The resource's events arrive in the order in which it processed them.</param>
/// <param name="sessionTimeout">A holder that was paused for longer than this has lost its session.</param>
internal sealed class FencingHistory(IReadOnlyList<ProofEvent> events, IReadOnlyList<ProcessPause> pauses, TimeSpan sessionTimeout)
{
    public IReadOnlyList<ProofEvent> Accepted { get; } = [.. events.Where(fact => fact.Kind == ProofEventKind.Accepted)];

    public IReadOnlyList<ProofEvent> Refused { get; } = [.. events.Where(fact => fact.Kind == ProofEventKind.Refused)];

    /// <summary>Each holder's first check of its lock handle after a pause longer than the session timeout.</summary>
    public IReadOnlyList<ProofEvent> LooksAfterLongPauses { get; } =
    [
        .. pauses.Where(pause => pause.Length > sessionTimeout).SelectMany(pause => FirstLooksAfter(events, pause)),
    ];

    /// <summary>Each holder's first check of its lock handle after a pause no longer than the session timeout.</summary>
    public IReadOnlyList<ProofEvent> LooksAfterShortPauses { get; } =
    [
        .. pauses.Where(pause => pause.Length <= sessionTimeout).SelectMany(pause => FirstLooksAfter(events, pause)),
    ];

    public IReadOnlyList<string> Violations() => [.. OrderViolations(), .. RefusalViolations(), .. LookViolations()];

    private IEnumerable<string> OrderViolations()
    {
        long highest = long.MinValue;
        var owners = new Dictionary<long, string>();
        foreach (ProofEvent fact in Accepted)
        {
            if (fact.FencingToken < highest)
                yield return $"an operation of {fact.Section} with token {fact.FencingToken} was accepted after one with {highest}";
            if (owners.TryGetValue(fact.FencingToken, out string? owner) && !string.Equals(owner, fact.Section, StringComparison.Ordinal))
                yield return $"{fact.Section} and {owner} both used token {fact.FencingToken}";
            owners[fact.FencingToken] = fact.Section;
            highest = Math.Max(highest, fact.FencingToken);
        }
    }

    private IEnumerable<string> RefusalViolations()
    {
        foreach (ProofEvent fact in Refused)
        {
            if (fact.FencingToken >= fact.HighestToken)
                yield return $"{fact.Section} was rejected with token {fact.FencingToken}, but the highest seen was {fact.HighestToken}";
            if (fact.SessionAlive)
                yield return $"{fact.Section} was rejected with token {fact.FencingToken} while its session was alive";
        }
    }

    private IEnumerable<string> LookViolations()
    {
        foreach (ProofEvent fact in LooksAfterLongPauses)
        {
            HoldLook look = fact.Look!;
            if (look.SafeFor > TimeSpan.Zero)
                yield return $"{fact.Section} had {look.SafeFor.TotalMilliseconds:f0} ms of safe time after its session timed out";
            if (look.Confirmed)
                yield return $"{fact.Section} was confirmed after a pause longer than its session timeout";
        }

        // A guarded transaction must not commit if the holder knew that its lock was lost, or if the resource had already rejected the
        // holder.
        ILookup<string, ProofEvent> refusals = Refused.ToLookup(fact => fact.Section, StringComparer.Ordinal);
        foreach (ProofEvent fact in events.Where(fact => fact.Kind == ProofEventKind.Look && fact.Look!.GuardedWriteDone))
        {
            if (fact.Look!.SafeFor <= TimeSpan.Zero || refusals[fact.Section].Any(refusal => refusal.At < fact.Look.Before))
                yield return $"a guarded transaction of {fact.Section} was committed although its lock was lost";
        }
    }

    private static IEnumerable<ProofEvent> FirstLooksAfter(IReadOnlyList<ProofEvent> events, ProcessPause pause) =>
        events
            .Where(fact => fact.Kind == ProofEventKind.Look && fact.Process == pause.Process)
            .GroupBy(fact => fact.Section, StringComparer.Ordinal)
            .Where(section => events.Any(enter =>
                enter.Kind == ProofEventKind.Enter
                && string.Equals(enter.Section, section.Key, StringComparison.Ordinal)
                && enter.At < pause.Stopped))
            .Select(section => section.Where(look => look.Look!.Before > pause.Stopped).MinBy(look => look.Look!.Before))
            .OfType<ProofEvent>();
}
