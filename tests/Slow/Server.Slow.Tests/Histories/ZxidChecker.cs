using Coordination.Protocol;

namespace Coordination.Server.Tests.Histories;

/// <summary>
/// An exact checker that trusts zxids. It replays the writes on a model in zxid order, checks every reply against the model, and checks the
/// order against real time. It runs in near-linear time.
/// </summary>
/// <param name="history">The operations that clients recorded.</param>
/// <param name="log">The logged zxid of each request, by session and xid. It gives the outcome of writes without a reply.</param>
internal sealed class ZxidChecker(IReadOnlyList<HistoryOperation> history, IReadOnlyDictionary<(long Session, int Xid), long> log)
{
    private readonly Dictionary<int, List<(long Zxid, long Value, int Version)>> _registers = [];
    private readonly List<string> _violations = [];

    public IReadOnlyList<string> Check()
    {
        List<(long Zxid, HistoryOperation Write)> writes = [.. history
            .Where(static operation => operation.IsWrite)
            .Select(write => (Zxid: write.IsKnown ? write.Zxid : log.GetValueOrDefault((write.Session, write.Xid)), write))
            .Where(static it => it.Zxid != 0)
            .OrderBy(static it => it.Zxid)];
        for (int i = 1; i < writes.Count; i++)
            Require(writes[i - 1].Zxid < writes[i].Zxid, writes[i].Write, "another write has the same zxid");

        foreach ((long zxid, HistoryOperation write) in writes)
            Replay(zxid, write);
        CheckRealTime(writes);
        foreach (HistoryOperation read in history.Where(static operation => !operation.IsWrite))
            CheckRead(read);
        CheckSessions();
        CheckOrderOfSessions(writes);
        return _violations;
    }

    private void Replay(long zxid, HistoryOperation write)
    {
        Dictionary<int, (long Value, int Version)> changed = [];
        List<int> versions = [];
        ErrorCode error = ErrorCode.Ok;
        foreach (Step step in write.Steps!)
        {
            (long value, int version) = changed.TryGetValue(step.Register, out (long, int) own) ? own : Newest(step.Register, zxid);
            bool exists = value != 0;
            error = (step.Kind, exists) switch
            {
                (StepKind.Create, true) => ErrorCode.NodeExists,
                (StepKind.Create, false) => ErrorCode.Ok,
                (_, false) => ErrorCode.NoNode,
                _ => step.Expected >= 0 && step.Expected != version ? ErrorCode.BadVersion : ErrorCode.Ok,
            };
            if (error != ErrorCode.Ok)
                break;

            (long, int) next = step.Kind switch
            {
                StepKind.Create => (step.Value, 0),
                StepKind.Set => (step.Value, version + 1),
                _ => (0, -1),
            };
            changed[step.Register] = next;
            versions.Add(next.Item2);
        }

        if (write.IsKnown)
        {
            Require(write.Error == error, write, $"the model returns {error} at this zxid");
            if (error == ErrorCode.Ok && write.Error == ErrorCode.Ok)
                Require(write.Versions.SequenceEqual(versions), write, $"the model has the versions {string.Join(',', versions)}");
        }

        if (error != ErrorCode.Ok)
            return;
        foreach ((int register, (long value, int version)) in changed)
            StatesOf(register).Add((zxid, value, version));
    }

    private void CheckRead(HistoryOperation read)
    {
        (long value, int version) = Newest(read.Register, read.Zxid);
        bool fits = value == 0 ? read.Error == ErrorCode.NoNode : read.Error == ErrorCode.Ok && read.Value == value && read.Versions[0] == version;
        Require(fits, read, $"the model has value {value} with version {version} at this zxid");
    }

    /// <summary>
    /// Checks that an operation that finished before another began is also ordered first by zxid. This applies to two writes, a write
    /// followed by a read with sync, and a read followed by a write.
    /// </summary>
    private void CheckRealTime(List<(long Zxid, HistoryOperation Write)> writes)
    {
        List<(long Time, bool IsCall, long Zxid, HistoryOperation Operation)> events = [];
        foreach ((long zxid, HistoryOperation write) in writes)
        {
            events.Add((write.Called, true, zxid, write));
            if (write.IsKnown)
                events.Add((write.Returned, false, zxid, write));
        }

        foreach (HistoryOperation read in history.Where(static operation => !operation.IsWrite))
        {
            events.Add((read.Called, true, read.Zxid, read));
            events.Add((read.Returned, false, read.Zxid, read));
        }

        long written = 0;
        long seen = 0;
        foreach ((_, bool isCall, long zxid, HistoryOperation operation) in events.OrderBy(static it => it.Time).ThenByDescending(static it => it.IsCall))
        {
            if (!isCall)
            {
                seen = Math.Max(seen, zxid);
                written = operation.IsWrite ? Math.Max(written, zxid) : written;
            }
            else if (operation.IsWrite)
            {
                Require(zxid > seen, operation, $"0x{seen:x} was returned to a client before this write started");
            }
            else if (operation.IsSynced)
            {
                Require(zxid >= written, operation, $"0x{written:x} was acknowledged before this read's sync started");
            }
        }
    }

    private void CheckSessions()
    {
        foreach (HistoryOperation operation in history.Where(static operation => operation.IsKnown))
            Require(operation.Zxid >= operation.SeenBefore, operation, $"its client had seen 0x{operation.SeenBefore:x}");
    }

    /// <summary>
    /// Checks that each session's writes take effect in order. A write without a reply may take effect late, but not after a later write of
    /// its session, because the client has abandoned its connection by then.
    /// </summary>
    private void CheckOrderOfSessions(List<(long Zxid, HistoryOperation Write)> writes)
    {
        Dictionary<long, int> last = [];
        foreach ((long zxid, HistoryOperation write) in writes)
        {
            int before = last.GetValueOrDefault(write.Session, -1);
            Require(write.Xid > before, write, $"xid {write.Xid} was applied at 0x{zxid:x}, after xid {before} of the same session");
            last[write.Session] = Math.Max(before, write.Xid);
        }
    }

    private (long Value, int Version) Newest(int register, long zxid)
    {
        List<(long Zxid, long Value, int Version)> states = StatesOf(register);
        int low = 0;
        int high = states.Count;
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (states[middle].Zxid <= zxid)
                low = middle + 1;
            else
                high = middle;
        }

        return low == 0 ? (0, -1) : (states[low - 1].Value, states[low - 1].Version);
    }

    private List<(long Zxid, long Value, int Version)> StatesOf(int register)
    {
        if (!_registers.TryGetValue(register, out List<(long, long, int)>? states))
            _registers[register] = states = [];
        return states;
    }

    private void Require(bool holds, HistoryOperation operation, string rule)
    {
        if (!holds)
            _violations.Add($"{operation}: {rule}");
    }
}
