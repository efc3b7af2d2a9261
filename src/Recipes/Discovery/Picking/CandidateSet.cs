using System.Runtime.InteropServices;

namespace Coordination.Recipes;

/// <summary>The instances that a picker can select. The picker's lock guards all members except <see cref="NoteDown"/>.</summary>
/// <param name="accepts">An additional condition for an instance, or null.</param>
internal sealed class CandidateSet(Func<ServiceInstance, bool>? accepts)
{
    private static readonly Comparer<Candidate> ById =
        Comparer<Candidate>.Create(static (x, y) => string.CompareOrdinal(x.Instance.Id, y.Instance.Id));

    private readonly Lock _downGate = new();
    private readonly List<Candidate> _ordered = [];
    private readonly List<Candidate> _up = [];
    private Dictionary<string, Candidate> _byId = new(StringComparer.Ordinal);
    private IReadOnlyList<ServiceInstance>? _instances;
    private long _allUpAt;

    public int Count => _ordered.Count;

    /// <summary>Updates the candidates from a new instance list. Instances that remain keep their load and failure state.</summary>
    public void Update(IReadOnlyList<ServiceInstance> instances)
    {
        if (SnapshotList<ServiceInstance>.Difference(_instances, instances) is { } change)
            Replace(change.Removed, change.Added);
        else
            Rebuild(instances);
        _instances = instances;
    }

    /// <summary>Returns the candidates that are not down, or all candidates if all are down. The span is valid until the next call.</summary>
    /// <param name="now">A timestamp of the picker's clock.</param>
    public ReadOnlySpan<Candidate> Available(long now)
    {
        _up.Clear();
        if (now < Volatile.Read(ref _allUpAt))
        {
            foreach (Candidate candidate in _ordered)
            {
                if (!candidate.Load.IsDown(now))
                    _up.Add(candidate);
            }
        }

        return CollectionsMarshal.AsSpan(_up.Count > 0 ? _up : _ordered);
    }

    /// <summary>Like <see cref="Available"/>, among the candidates that are not avoided.</summary>
    public Candidate[] AvailableExcept(List<CandidateLoad> avoided, long now)
    {
        Candidate[] others = [.. _ordered.Where(candidate => !avoided.Contains(candidate.Load))];
        return Array.FindAll(others, candidate => !candidate.Load.IsDown(now)) is [_, ..] up ? up : others;
    }

    /// <summary>
    /// Records that a candidate is excluded until the given timestamp. Once all recorded timestamps have passed, <c>Available</c> returns
    /// every candidate without checking each one.
    /// </summary>
    public void NoteDown(long until)
    {
        lock (_downGate)
            Volatile.Write(ref _allUpAt, Math.Max(_allUpAt, until));
    }

    // This method is called only for lists that are sorted by ID, so a binary search finds the position.
    private void Replace(ServiceInstance? removed, ServiceInstance? added)
    {
        Candidate? previous = null;
        if (removed is not null && _byId.Remove(removed.Id, out previous))
            _ordered.RemoveAt(_ordered.BinarySearch(previous, ById));
        if (added is null || !IsEligible(added))
            return;

        Candidate candidate = Create(added, previous);
        _byId.Add(added.Id, candidate);
        _ordered.Insert(~_ordered.BinarySearch(candidate, ById), candidate);
    }

    private void Rebuild(IReadOnlyList<ServiceInstance> instances)
    {
        Dictionary<string, Candidate> previous = _byId;
        _byId = new(instances.Count, StringComparer.Ordinal);
        _ordered.Clear();
        foreach (ServiceInstance instance in instances.Where(IsEligible))
        {
            Candidate candidate = Create(instance, previous.GetValueOrDefault(instance.Id));
            if (_byId.TryAdd(instance.Id, candidate))
                _ordered.Add(candidate);
        }
    }

    private Candidate Create(ServiceInstance instance, Candidate? previous) => new(instance, previous?.Load ?? new(instance.Id, this));

    private bool IsEligible(ServiceInstance instance) => instance.AcceptsCalls() && accepts?.Invoke(instance) != false;
}
