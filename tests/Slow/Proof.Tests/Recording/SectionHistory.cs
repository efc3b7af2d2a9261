using Coordination.Proof.Worker.Recording;

namespace Coordination.Proof.Tests.Recording;

/// <summary>One execution of the critical section.</summary>
/// <param name="Contender">The contender's number within its process.</param>
/// <param name="Begin">The instant after the lock was acquired.</param>
/// <param name="End">The instant after the last step in the section, or when the process died.</param>
/// <param name="Lost">Whether the lost token fired during the section.</param>
internal sealed record GuardedSection(
    string Name, int Process, int Contender, long FencingToken, TimeSpan Begin, TimeSpan End, bool Lost);

/// <summary>
/// Checks mutual exclusion: critical sections must not overlap, and their fencing tokens must increase in the order in which they begin. A
/// section begins when its holder has acquired the lock. It ends after the holder's last step, or when the holder's process dies. Telling
/// the holder that it lost the lock does not end the section, so a holder that keeps working is detected.
/// </summary>
internal static class SectionHistory
{
    /// <summary>
    /// Builds the critical sections from the reported events, ordered by start time. Sections that are still open end at
    /// <paramref name="end"/>.
    /// </summary>
    public static IReadOnlyList<GuardedSection> Sections(IReadOnlyList<WorkerEvent> events, TimeSpan end)
    {
        Dictionary<string, TimeSpan> left = Instants(events, WorkerEventKind.Leave, report => report.Section);
        Dictionary<string, TimeSpan> lost = Instants(events, WorkerEventKind.Lost, report => report.Section);
        Dictionary<int, TimeSpan> gone = Instants(events, WorkerEventKind.Gone, report => report.Process);
        return
        [
            .. events.Where(report => report.Kind == WorkerEventKind.Enter)
                .Select(enter => new GuardedSection(
                    enter.Section,
                    enter.Process,
                    enter.Contender,
                    enter.FencingToken,
                    enter.At,
                    left.TryGetValue(enter.Section, out TimeSpan leave) ? leave : gone.GetValueOrDefault(enter.Process, end),
                    lost.ContainsKey(enter.Section)))
                .OrderBy(section => section.Begin),
        ];
    }

    /// <summary>Returns a description of each violation. The sections must be ordered by start time.</summary>
    public static IReadOnlyList<string> Violations(IReadOnlyList<GuardedSection> sections)
    {
        List<string> violations = [];
        GuardedSection? latest = null;
        long highest = long.MinValue;
        foreach (GuardedSection section in sections)
        {
            if (latest is not null && section.Begin < latest.End)
            {
                violations.Add(
                    $"{section.Name} (token {section.FencingToken}) began {(latest.End - section.Begin).TotalMilliseconds:f1} ms before"
                    + $" {latest.Name} (number {latest.FencingToken}) ended");
            }

            if (section.FencingToken <= highest)
                violations.Add($"{section.Name} was granted token {section.FencingToken} after {highest}");

            // Track only the section that ends last: a new section that overlaps any earlier section also overlaps that one.
            if (latest is null || section.End > latest.End)
                latest = section;
            highest = Math.Max(highest, section.FencingToken);
        }

        return violations;
    }

    private static Dictionary<TKey, TimeSpan> Instants<TKey>(IReadOnlyList<WorkerEvent> events, WorkerEventKind kind, Func<WorkerEvent, TKey> key)
        where TKey : notnull =>
        events.Where(report => report.Kind == kind).GroupBy(key).ToDictionary(group => group.Key, group => group.Min(report => report.At));
}
