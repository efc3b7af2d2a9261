using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Server.Tests.Histories;

/// <summary>
/// Checks client histories while members are killed, paused, stopped and partitioned. Writes and synced reads must be linearizable, and
/// other reads must follow session order.
/// </summary>
public sealed class LinearizabilityTests(ITestOutputHelper output)
{
    private static int Histories => TestScale.Of("COORDINATION_HISTORIES", 1, 2, 50);

    private static int Operations => TestScale.Of("COORDINATION_HISTORY_LENGTH", 1_200, 5_000, 5_000);

    private static int FirstSeed => TestScale.Of("COORDINATION_FIRST_HISTORY", 1, 1, 1);

    [Fact]
    public async Task Writes_and_reads_preceded_by_sync_are_linearizable_and_other_reads_follow_session_order()
    {
        (int open, int done) = (0, 0);
        for (int seed = FirstSeed; seed < FirstSeed + Histories; seed++)
        {
            using MemberLog log = new();
            RecordedHistory history = await RecordedHistory.RecordAsync(seed, Operations, log, TestContext.Current.CancellationToken);
            IReadOnlyList<string> violations = new ZxidChecker(history.Operations, history.Log).Check();
            SearchVerdict verdict = SearchChecker.Check(history.Operations);
            TestReport.Line(Describe(seed, history, verdict));
            if (violations.Count > 0 || verdict != SearchVerdict.Linearizable)
            {
                output.WriteLine(log.ToString());
                Assert.Fail($"history {seed}: {verdict}, {violations.Count} violations\n{string.Join('\n', violations.Take(20))}");
            }

            AssertIsMeaningful(history);
            (int withoutReply, int inLog) = CountWithoutReply(history);
            (open, done) = (open + withoutReply, done + inLog);
        }

        // The histories must include writes with an unknown outcome, because those are the hard cases.
        if (Histories * Operations >= 5_000)
            Assert.True(open >= 10 && done > 0 && done < open, $"{open} writes without a reply, of which {done} are in the log");
    }

    private static void AssertIsMeaningful(RecordedHistory history)
    {
        IReadOnlyList<HistoryOperation> all = history.Operations;
        Assert.True(all.Count >= Operations);
        Assert.True(history.Faults >= 3 && history.Epochs > 1 && history.Moves > 0);
        Assert.True(all.Count(static operation => operation.Error is ErrorCode.BadVersion or ErrorCode.NodeExists) >= all.Count / 20);
        Assert.Contains(all, static operation => operation.IsSynced && operation.Error == ErrorCode.Ok);
        Assert.Contains(all, static operation => operation.Steps is { Count: 2 } && operation is { IsKnown: true, Error: ErrorCode.Ok });
    }

    private static (int All, int Done) CountWithoutReply(RecordedHistory history)
    {
        HistoryOperation[] unknown = [.. history.Operations.Where(static operation => !operation.IsKnown)];
        return (unknown.Length, unknown.Count(operation => history.Log.ContainsKey((operation.Session, operation.Xid))));
    }

    private static string Describe(int seed, RecordedHistory history, SearchVerdict verdict)
    {
        (int unknown, int done) = CountWithoutReply(history);
        return $"history {seed}: {verdict}, {history.Operations.Count} operations, {history.Faults} faults, {history.Epochs} epochs, "
            + $"{history.Moves} moves, {unknown} without a reply of which {done} are in the log, largest component "
            + $"{SearchChecker.Components(history.Operations).Max(static component => component.Count)}";
    }
}
