using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Server.Tests.Histories;

/// <summary>Tests that each history checker, used alone, accepts valid histories and detects every planted anomaly.</summary>
public sealed class CheckerTests
{
    private const int Length = 150;

    private static readonly int Histories = TestScale.Of(100, 500, 500);

    public static TheoryData<string> PlantedViolations => [.. Planted.Keys];

    private static Dictionary<string, Func<List<HistoryOperation>, Random, bool>> Planted { get; } = new(StringComparer.Ordinal)
    {
        ["a write returns the wrong version"] = ReportAnotherVersion,
        ["a synced read returns an overwritten value"] = ReadThePast,
        ["an acknowledged write is lost"] = LoseAWrite,
        ["two writes are applied against real-time order"] = SwapTimes,
        ["an applied write is reported as failed"] = DenyAWrite,
    };

    [Fact]
    public void Valid_histories_are_accepted_even_with_unknown_outcomes()
    {
        for (int seed = 0; seed < Histories; seed++)
        {
            GeneratedHistory history = new(seed, Length, unknownInHundred: seed % 5);
            Assert.Empty(new ZxidChecker(history.Operations, history.Log).Check());
            Assert.Equal(SearchVerdict.Linearizable, SearchChecker.Check(history.Operations));
        }
    }

    [Theory]
    [MemberData(nameof(PlantedViolations))]
    public void The_zxid_checker_and_the_search_checker_detect_a_planted_anomaly(string lie)
    {
        int planted = 0;
        for (int seed = 0; planted < Histories / 5; seed++)
        {
            Assert.True(seed < 1000, "Too few histories allow this anomaly.");
            GeneratedHistory history = new(seed, Length, unknownInHundred: 0);
            List<HistoryOperation> operations = history.Operations;
            if (!Planted[lie](operations, new Random(seed)))
                continue;

            planted++;
            Assert.NotEmpty(new ZxidChecker(operations, history.Log).Check());
            Assert.Equal(SearchVerdict.NotLinearizable, SearchChecker.Check(operations));
        }
    }

    [Fact]
    public void The_zxid_checker_detects_a_session_that_reads_an_older_state()
    {
        GeneratedHistory history = new(seed: 1, Length, unknownInHundred: 0);
        int at = history.Operations.FindLastIndex(static operation => !operation.IsWrite && !operation.IsSynced);
        history.Operations[at] = history.Operations[at] with { SeenBefore = history.Operations[at].Zxid + 1 };
        Assert.Single(new ZxidChecker(history.Operations, history.Log).Check());
    }

    [Fact]
    public void A_write_without_a_reply_must_be_in_the_log_if_a_read_returned_its_value()
    {
        HistoryOperation lost = new(1, [new Step(StepKind.Create, 0, 7)]) { Session = 1, Xid = 1, Called = 1 };
        HistoryOperation read = new(2, null) { Register = 0, IsSynced = true, Called = 5, Returned = 6, Zxid = 1, Value = 7, Versions = [0] };
        Assert.Single(new ZxidChecker([lost, read], new Dictionary<(long, int), long>()).Check());
        Assert.Empty(new ZxidChecker([lost, read], new Dictionary<(long, int), long> { [(1, 1)] = 1 }).Check());
        Assert.Equal(SearchVerdict.Linearizable, SearchChecker.Check([lost, read]));
        Assert.Equal(SearchVerdict.NotLinearizable, SearchChecker.Check([read]));
    }

    /// <summary>
    /// Only the zxid checker can detect this anomaly. The search checker ignores zxids, so it lets an unanswered write take effect at any
    /// time.
    /// </summary>
    [Fact]
    public void The_zxid_checker_detects_an_unanswered_write_applied_out_of_session_order()
    {
        HistoryOperation late = new(1, [new Step(StepKind.Create, 0, 7)]) { Session = 1, Xid = 1, Called = 1 };
        HistoryOperation later = new(1, [new Step(StepKind.Create, 1, 8)]) { Session = 1, Xid = 2, Called = 5, Returned = 6, Zxid = 1, Versions = [0] };
        Assert.Single(new ZxidChecker([late, later], new Dictionary<(long, int), long> { [(1, 1)] = 2 }).Check());
        Assert.Equal(SearchVerdict.Linearizable, SearchChecker.Check([late, later]));
    }

    private static bool ReportAnotherVersion(List<HistoryOperation> operations, Random random)
    {
        if (Pick(operations, random, IsSet) is not { } at)
            return false;
        operations[at] = operations[at] with { Versions = [operations[at].Versions[0] + 1] };
        return true;
    }

    private static bool ReadThePast(List<HistoryOperation> operations, Random random)
    {
        int? at = Pick(operations, random, read => read is { IsWrite: false, IsSynced: true, Error: ErrorCode.Ok } && PastOf(operations, read) is not null);
        if (at is not { } found)
            return false;
        HistoryOperation past = PastOf(operations, operations[found])!;
        operations[found] = operations[found] with { Value = past.Steps![0].Value, Versions = past.Versions };
        return true;
    }

    private static bool LoseAWrite(List<HistoryOperation> operations, Random random)
    {
        if (Pick(operations, random, write => IsSet(write) && SuccessorOf(operations, write) is not null) is not { } at)
            return false;
        operations.RemoveAt(at);
        return true;
    }

    private static bool DenyAWrite(List<HistoryOperation> operations, Random random)
    {
        if (Pick(operations, random, write => IsSet(write) && SuccessorOf(operations, write) is not null) is not { } at)
            return false;
        operations[at] = operations[at] with { Error = ErrorCode.NoNode, Versions = [] };
        return true;
    }

    private static bool SwapTimes(List<HistoryOperation> operations, Random random)
    {
        if (Pick(operations, random, write => IsSet(write) && SuccessorOf(operations, write) is { } next && next.Called > write.Returned) is not { } at)
            return false;
        HistoryOperation first = operations[at];
        int other = operations.IndexOf(SuccessorOf(operations, first)!);
        HistoryOperation second = operations[other];
        operations[at] = first with { Called = second.Called, Returned = second.Returned };
        operations[other] = second with { Called = first.Called, Returned = first.Returned };
        return true;
    }

    private static bool IsSet(HistoryOperation operation) =>
        operation is { IsKnown: true, Error: ErrorCode.Ok, Steps: [{ Kind: StepKind.Set }] };

    /// <summary>
    /// Finds a write whose value would be stale for this read: an acknowledged write replaced it before the read started.
    /// </summary>
    private static HistoryOperation? PastOf(List<HistoryOperation> operations, HistoryOperation read) => operations.Find(write =>
        IsSet(write) && write.Steps![0].Register == read.Register && SuccessorOf(operations, write) is { } next && next.Returned < read.Called);

    /// <summary>Returns the next write to the same znode, if it is an acknowledged setData outside a multi.</summary>
    private static HistoryOperation? SuccessorOf(List<HistoryOperation> operations, HistoryOperation write)
    {
        HistoryOperation? next = operations.Where(operation => operation is { IsWrite: true, Error: ErrorCode.Ok } && operation.Zxid > write.Zxid
            && operation.Registers.Contains(write.Steps![0].Register)).MinBy(static operation => operation.Zxid);
        return next is not null && IsSet(next) ? next : null;
    }

    private static int? Pick(List<HistoryOperation> operations, Random random, Predicate<HistoryOperation> condition)
    {
        int[] fitting = [.. Enumerable.Range(0, operations.Count).Where(i => condition(operations[i]))];
        return fitting.Length == 0 ? null : fitting[random.Next(fitting.Length)];
    }
}
