using Coordination.Protocol;

namespace Coordination.Server.Tests.Histories;

/// <summary>
/// A history that is valid by construction: every operation takes effect at one instant between its call and its return. Reads without a
/// sync may be stale, but never older than what their session has seen.
/// </summary>
internal sealed class GeneratedHistory
{
    private const int Clients = 6;
    private const int Registers = 4;

    private readonly Random _random;
    private readonly List<(long Value, int Version)[]> _states = [[.. Enumerable.Repeat((0L, -1), Registers)]];
    private long _lastValue;

    public GeneratedHistory(int seed, int length, int unknownInHundred)
    {
        _random = new Random(seed);
        long[] free = new long[Clients];
        List<(long At, HistoryOperation Operation, bool HasEffect)> plan = [];
        for (int i = 0; i < length; i++)
        {
            int client = _random.Next(Clients);
            long called = free[client] + _random.Next(1, 20);
            long at = called + _random.Next(1, 20);
            long returned = at + _random.Next(1, 20);
            free[client] = returned;
            bool isUnknown = _random.Next(100) < unknownInHundred;
            var operation = new HistoryOperation(client, _random.Next(100) < 30 ? null : NextSteps())
            {
                Register = _random.Next(Registers),
                IsSynced = _random.Next(2) == 0,
                Session = client,
                Xid = i,
                Called = called,
                Returned = isUnknown ? long.MaxValue : returned,
            };
            if (isUnknown && !operation.IsWrite)
                continue;
            plan.Add((at, operation, !isUnknown || _random.Next(2) == 0));
        }

        long[] seen = new long[Clients];
        foreach ((_, HistoryOperation planned, bool hasEffect) in plan.OrderBy(static it => it.At))
        {
            HistoryOperation operation = planned with { SeenBefore = seen[planned.Client] };
            if (hasEffect)
                operation = operation.IsWrite ? Write(operation) : Read(operation);
            if (operation.IsKnown)
                seen[operation.Client] = operation.Zxid;
            else if (hasEffect)
                Log[(operation.Session, operation.Xid)] = _states.Count - 1;
            Operations.Add(operation.IsKnown ? operation : operation with { Zxid = 0, Error = ErrorCode.Ok, Versions = [] });
        }
    }

    public List<HistoryOperation> Operations { get; } = [];

    public Dictionary<(long Session, int Xid), long> Log { get; } = [];

    private Step[] NextSteps()
    {
        int register = _random.Next(Registers);
        int expected = _random.Next(3) == 0 ? _random.Next(4) : -1;
        return _random.Next(100) switch
        {
            < 15 => [new Step(StepKind.Set, register & ~1, ++_lastValue), new Step(StepKind.Set, register | 1, ++_lastValue, expected)],
            < 40 => [new Step(StepKind.Create, register, ++_lastValue)],
            < 48 => [new Step(StepKind.Delete, register, 0, expected)],
            _ => [new Step(StepKind.Set, register, ++_lastValue, expected)],
        };
    }

    private HistoryOperation Write(HistoryOperation write)
    {
        (long Value, int Version)[] now = [.. _states[^1]];
        List<int> versions = [];
        ErrorCode error = ErrorCode.Ok;
        foreach (Step step in write.Steps!)
        {
            (long value, int version) = now[step.Register];
            if (step.Kind == StepKind.Create && value != 0)
                error = ErrorCode.NodeExists;
            else if (step.Kind != StepKind.Create && value == 0)
                error = ErrorCode.NoNode;
            else if (step.Expected >= 0 && step.Expected != version)
                error = ErrorCode.BadVersion;
            if (error != ErrorCode.Ok)
                break;
            now[step.Register] = step.Kind == StepKind.Delete ? (0, -1) : (step.Value, step.Kind == StepKind.Create ? 0 : version + 1);
            versions.Add(now[step.Register].Version);
        }

        _states.Add(error == ErrorCode.Ok ? now : _states[^1]);
        return write with { Zxid = _states.Count - 1, Error = error, Versions = error == ErrorCode.Ok ? versions : [] };
    }

    private HistoryOperation Read(HistoryOperation read)
    {
        long newest = _states.Count - 1;
        long zxid = read.IsSynced ? newest : Math.Max(read.SeenBefore, newest - _random.Next(4));
        (long value, int version) = _states[(int)zxid][read.Register];
        return read with { Zxid = zxid, Value = value, Error = value == 0 ? ErrorCode.NoNode : ErrorCode.Ok, Versions = value == 0 ? [] : [version] };
    }
}
