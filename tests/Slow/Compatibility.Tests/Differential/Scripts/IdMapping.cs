namespace Coordination.Compatibility.Tests.Differential.Scripts;

/// <summary>
/// Maps Apache's zxids, times and session IDs to Coordination's. A mapping is recorded when a value first appears, and must not change.
/// </summary>
internal sealed class IdMapping
{
    private readonly Dictionary<long, long> _zxids = [];
    private readonly Dictionary<long, long> _zxidsBack = [];
    private readonly Dictionary<long, long> _apacheSurplus = [];
    private readonly Dictionary<long, long> _coordinationSurplus = [];
    private readonly Dictionary<long, long> _sessions = [];
    private readonly Dictionary<long, long> _sessionsBack = [];
    private readonly Dictionary<long, long> _apacheTimes = [];
    private readonly Dictionary<long, long> _coordinationTimes = [];
    private readonly List<(long Apache, long Coordination)> _inOrder = [];

    /// <summary>
    /// Returns a recorded pair of corresponding zxids, where <paramref name="age"/> 0 is the newest, or zeros if there is no such pair.
    /// </summary>
    public (long Apache, long Coordination) ZxidOfAge(int age) => age < _inOrder.Count ? _inOrder[^(age + 1)] : (0, 0);

    public bool Same(List<Field> apache, List<Field> coordination)
    {
        if (apache.Count != coordination.Count)
            return false;
        for (int i = 0; i < apache.Count; i++)
        {
            if (apache[i].Kind != coordination[i].Kind || !Same(apache[i], coordination[i]))
                return false;
        }

        return true;
    }

    /// <summary>Records that only one of the two servers used up a zxid for a request that both rejected.</summary>
    public void AddSurplus(long apache, long coordination)
    {
        if (apache <= 0 || coordination <= 0 || LastCommonApacheZxid(apache) == LastCommonCoordinationZxid(coordination))
            return;
        if (!_zxids.ContainsKey(apache) && !_apacheSurplus.ContainsKey(apache))
            _apacheSurplus.Add(apache, coordination);
        else if (!_zxidsBack.ContainsKey(coordination) && !_coordinationSurplus.ContainsKey(coordination))
            _coordinationSurplus.Add(coordination, apache);
    }

    /// <summary>Describes two zxids whose order differs between the servers, or returns null if there are none.</summary>
    public string? Disorder()
    {
        (long Apache, long Coordination)[] sorted = [.. _inOrder.OrderBy(static pair => pair.Apache)];
        for (int i = 1; i < sorted.Length; i++)
        {
            if (sorted[i].Coordination <= sorted[i - 1].Coordination)
                return $"Apache's zxids {sorted[i - 1].Apache} and {sorted[i].Apache} map to {sorted[i - 1].Coordination} and {sorted[i].Coordination}";
        }

        return null;
    }

    private bool Same(Field apache, Field coordination) => apache.Kind switch
    {
        FieldKind.Number => apache.Value == coordination.Value,
        FieldKind.Text => apache.Text == coordination.Text,
        FieldKind.Session => apache.Value == 0 || coordination.Value == 0
            ? apache.Value == coordination.Value
            : Pair(_sessions, _sessionsBack, apache.Value, coordination.Value),
        FieldKind.EventZxid => apache.Value == -1 && (coordination.Value == -1 || coordination.Value > 0),
        FieldKind.Time => IsTimeOf(_apacheTimes, apache) && IsTimeOf(_coordinationTimes, coordination),
        _ => SameZxid(apache.Value, coordination.Value),
    };

    /// <summary>Returns whether two zxids identify the same transaction.</summary>
    public bool SameZxid(long apache, long coordination)
    {
        if (apache <= 0 || coordination <= 0)
            return apache == coordination;
        if (_apacheSurplus.ContainsKey(apache) || _coordinationSurplus.ContainsKey(coordination))
            return LastCommonApacheZxid(apache) == LastCommonCoordinationZxid(coordination);

        int known = _zxids.Count;
        if (!Pair(_zxids, _zxidsBack, apache, coordination))
            return false;
        if (_zxids.Count > known)
            _inOrder.Add((apache, coordination));
        return true;
    }

    /// <summary>
    /// Finds the last transaction that both servers have at or before an Apache zxid, and returns Coordination's zxid for it.
    /// </summary>
    private long LastCommonApacheZxid(long apache) =>
        _apacheSurplus.TryGetValue(apache, out long coordination) ? LastCommonCoordinationZxid(coordination) : _zxids.GetValueOrDefault(apache, -1);

    private long LastCommonCoordinationZxid(long coordination) =>
        _coordinationSurplus.TryGetValue(coordination, out long apache) ? LastCommonApacheZxid(apache) : coordination;

    /// <summary>Checks that a transaction has the same time wherever it appears. The initial znodes have time 0.</summary>
    private static bool IsTimeOf(Dictionary<long, long> times, Field time) =>
        time.Zxid == 0 ? time.Value == 0 : times.TryAdd(time.Zxid, time.Value) || times[time.Zxid] == time.Value;

    private static bool Pair(Dictionary<long, long> there, Dictionary<long, long> back, long apache, long coordination)
    {
        bool known = there.TryGetValue(apache, out long expected);
        bool taken = back.TryGetValue(coordination, out long expectedBack);
        if (known || taken)
            return known && taken && expected == coordination && expectedBack == apache;

        there.Add(apache, coordination);
        back.Add(coordination, apache);
        return true;
    }
}
