using Coordination.Proof.Worker.Recording;

namespace Coordination.Proof.Tests.Recording;

public sealed class SectionHistoryTests
{
    private static readonly TimeSpan End = TimeSpan.FromSeconds(100);

    private readonly List<WorkerEvent> _events = [];

    [Fact]
    public void Consecutive_critical_sections_are_not_a_violation()
    {
        Add(WorkerEventKind.Enter, 1, "a", token: 5, process: 1);
        Add(WorkerEventKind.Leave, 2, "a", token: 5, process: 1);
        Add(WorkerEventKind.Enter, 2, "b", token: 6, process: 2);
        Add(WorkerEventKind.Leave, 3, "b", token: 6, process: 2);
        Assert.Empty(Violations());
    }

    [Fact]
    public void Each_critical_section_that_starts_during_another_is_a_violation()
    {
        Add(WorkerEventKind.Enter, 1, "a", token: 5, process: 1);
        Add(WorkerEventKind.Enter, 2, "b", token: 6, process: 2);
        Add(WorkerEventKind.Leave, 3, "b", token: 6, process: 2);
        Add(WorkerEventKind.Enter, 4, "c", token: 7, process: 2);
        Add(WorkerEventKind.Leave, 5, "c", token: 7, process: 2);
        Add(WorkerEventKind.Leave, 6, "a", token: 5, process: 1);
        Assert.Equal(2, Violations().Count);
    }

    [Fact]
    public void A_critical_section_ends_when_its_process_dies_but_not_when_the_holder_is_told_it_lost_the_lock()
    {
        Add(WorkerEventKind.Enter, 1, "a", token: 5, process: 1);
        Add(WorkerEventKind.Gone, 2, "", token: 0, process: 1);
        Add(WorkerEventKind.Enter, 3, "b", token: 6, process: 2);
        Add(WorkerEventKind.Lost, 4, "b", token: 6, process: 2);
        Assert.Empty(Violations());

        Add(WorkerEventKind.Enter, 5, "c", token: 7, process: 3);
        Assert.Single(Violations());
    }

    [Fact]
    public void A_fencing_token_that_does_not_increase_is_a_violation()
    {
        Add(WorkerEventKind.Enter, 1, "a", token: 5, process: 1);
        Add(WorkerEventKind.Leave, 2, "a", token: 5, process: 1);
        Add(WorkerEventKind.Enter, 3, "b", token: 5, process: 2);
        Assert.Single(Violations());
    }

    private IReadOnlyList<string> Violations() => SectionHistory.Violations(SectionHistory.Sections(_events, End));

    private void Add(WorkerEventKind kind, int second, string section, long token, int process) => _events.Add(new WorkerEvent
    {
        Kind = kind,
        At = TimeSpan.FromSeconds(second),
        Section = section,
        FencingToken = token,
        Process = process,
    });
}
