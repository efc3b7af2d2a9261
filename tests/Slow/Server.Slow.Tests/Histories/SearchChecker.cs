using Coordination.Protocol;

namespace Coordination.Server.Tests.Histories;

internal enum SearchVerdict
{
    Linearizable,
    NotLinearizable,
    Undecided,
}

/// <summary>
/// A linearizability checker that ignores zxids (Wing and Gong's algorithm with Lowe's memoization). It searches for an order of the
/// linearizable operations that fits real time and every reply. Independent groups of registers are searched separately.
/// </summary>
internal static class SearchChecker
{
    /// <summary>The maximum number of operations in one independent part of the history.</summary>
    public const int MaxComponent = 2000;

    private const int MaxTried = 5_000_000;

    /// <summary>Checks each independent part of the history and returns the worst verdict.</summary>
    public static SearchVerdict Check(IReadOnlyList<HistoryOperation> history)
    {
        SearchVerdict worst = SearchVerdict.Linearizable;
        foreach (List<HistoryOperation> component in Components(history))
        {
            worst = Worse(worst, component.Count > MaxComponent ? SearchVerdict.Undecided : new Search(component).Run());
        }

        return worst;
    }

    /// <summary>Splits the history into parts that share no register. Reads without a reply are omitted.</summary>
    public static IReadOnlyList<List<HistoryOperation>> Components(IReadOnlyList<HistoryOperation> history)
    {
        Dictionary<int, int> parents = [];
        HistoryOperation[] counted = [.. history.Where(static operation => operation.IsLinearizable && (operation.IsKnown || operation.IsWrite))];
        foreach (HistoryOperation operation in counted)
        {
            int first = Root(parents, operation.Registers.First());
            foreach (int register in operation.Registers)
                parents[Root(parents, register)] = first;
        }

        return [.. counted.GroupBy(operation => Root(parents, operation.Registers.First())).Select(static group => group.ToList())];
    }

    private static SearchVerdict Worse(SearchVerdict one, SearchVerdict other) =>
        one == SearchVerdict.NotLinearizable || other == SearchVerdict.NotLinearizable ? SearchVerdict.NotLinearizable
        : one > other ? one : other;

    private static int Root(Dictionary<int, int> parents, int register)
    {
        while (parents.TryGetValue(register, out int parent) && parent != register)
            register = parent;
        parents.TryAdd(register, register);
        return register;
    }

    /// <summary>A call or return in the linked list of operations that are not linearized yet.</summary>
    private sealed class Entry(int operation, bool isCall)
    {
        public int Operation { get; } = operation;

        public bool IsCall { get; } = isCall;

        public Entry? Return { get; set; }

        public Entry? Before { get; set; }

        public Entry? After { get; set; }

        public void Lift()
        {
            Before!.After = After;
            if (After is not null)
                After.Before = Before;
        }

        public void PutBack()
        {
            Before!.After = this;
            if (After is not null)
                After.Before = this;
        }
    }

    private sealed class Search
    {
        private readonly List<HistoryOperation> _operations;
        private readonly int[] _registers;
        private readonly Entry _head = new(-1, isCall: false);
        private readonly HashSet<(UInt128 Placed, UInt128 State)> _tried = [];
        private readonly UInt128[] _marks;

        public Search(List<HistoryOperation> operations)
        {
            _operations = operations;
            _registers = [.. operations.SelectMany(static operation => operation.Registers).Distinct().Order()];
            var random = new Random(operations.Count);
            _marks = [.. operations.Select(_ => new UInt128((ulong)random.NextInt64(), (ulong)random.NextInt64()))];
            List<(long Time, bool IsCall, Entry Entry)> entries = [];
            for (int i = 0; i < operations.Count; i++)
            {
                Entry call = new(i, isCall: true) { Return = new Entry(i, isCall: false) };
                entries.Add((operations[i].Called, true, call));
                entries.Add((operations[i].Returned, false, call.Return));
            }

            Entry last = _head;
            foreach ((_, _, Entry entry) in entries.OrderBy(static it => it.Time).ThenByDescending(static it => it.IsCall))
            {
                (last.After, entry.Before) = (entry, last);
                last = entry;
            }
        }

        public SearchVerdict Run()
        {
            int open = _operations.Count(static operation => operation.IsKnown);
            (long Value, int Version)[] state = [.. _registers.Select(static _ => (0L, -1))];
            UInt128 placed = 0;
            Stack<(Entry Call, (long, int)[] State)> done = [];
            Entry? entry = _head.After;
            while (open > 0)
            {
                if (entry is { IsCall: true })
                {
                    HistoryOperation operation = _operations[entry.Operation];
                    UInt128 with = placed ^ _marks[entry.Operation];
                    if (TryApply(operation, state, out (long, int)[] next) && _tried.Add((with, Fingerprint(next))))
                    {
                        if (_tried.Count > MaxTried)
                            return SearchVerdict.Undecided;
                        done.Push((entry, state));
                        (state, placed) = (next, with);
                        open -= operation.IsKnown ? 1 : 0;
                        entry.Return!.Lift();
                        entry.Lift();
                        entry = _head.After;
                    }
                    else
                    {
                        entry = entry.After;
                    }

                    continue;
                }

                // The search has reached the return of an operation that is not linearized yet, so backtrack.
                if (!done.TryPop(out (Entry Call, (long, int)[] State) choice))
                    return SearchVerdict.NotLinearizable;
                state = choice.State;
                placed ^= _marks[choice.Call.Operation];
                open += _operations[choice.Call.Operation].IsKnown ? 1 : 0;
                choice.Call.PutBack();
                choice.Call.Return!.PutBack();
                entry = choice.Call.After;
            }

            return SearchVerdict.Linearizable;
        }

        /// <summary>Whether the operation's reply is possible in this state. Also returns the next state.</summary>
        private bool TryApply(HistoryOperation operation, (long Value, int Version)[] state, out (long, int)[] next)
        {
            next = state;
            if (operation.Steps is not { } steps)
            {
                (long value, int version) = state[Array.BinarySearch(_registers, operation.Register)];
                return value == 0
                    ? operation.Error == ErrorCode.NoNode
                    : operation.Error == ErrorCode.Ok && operation.Value == value && operation.Versions[0] == version;
            }

            (long Value, int Version)[] changed = [.. state];
            for (int i = 0; i < steps.Count; i++)
            {
                ref (long Value, int Version) register = ref changed[Array.BinarySearch(_registers, steps[i].Register)];
                if (WhyNot(steps[i], register) is { } error)
                    return operation.IsKnown && operation.Error == error;

                register = steps[i].Kind switch
                {
                    StepKind.Create => (steps[i].Value, 0),
                    StepKind.Set => (steps[i].Value, register.Version + 1),
                    _ => (0, -1),
                };
                if (operation.IsKnown && operation.Error == ErrorCode.Ok && operation.Versions[i] != register.Version)
                    return false;
            }

            next = changed;
            return !operation.IsKnown || operation.Error == ErrorCode.Ok;
        }

        private static ErrorCode? WhyNot(in Step step, (long Value, int Version) register)
        {
            if (step.Kind == StepKind.Create)
                return register.Value != 0 ? ErrorCode.NodeExists : null;
            if (register.Value == 0)
                return ErrorCode.NoNode;
            return step.Expected >= 0 && step.Expected != register.Version ? ErrorCode.BadVersion : null;
        }

        private static UInt128 Fingerprint((long Value, int Version)[] state)
        {
            UInt128 sum = 14695981039346656037;
            foreach ((long value, int version) in state)
                sum = (((sum ^ (ulong)value) * 0x9e3779b97f4a7c15) ^ (uint)version) * 0xff51afd7ed558ccd;
            return sum;
        }
    }
}
