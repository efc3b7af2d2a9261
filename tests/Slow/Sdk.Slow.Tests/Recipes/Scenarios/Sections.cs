namespace Coordination.Recipes.Tests;

/// <summary>Tracks which client is using which guarded resource, and records violations of mutual exclusion.</summary>
internal sealed class Sections
{
    private readonly Lock _gate = new();
    private readonly List<Presence> _inside = [];
    private readonly List<string> _faults = [];

    public IReadOnlyList<string> Faults
    {
        get
        {
            lock (_gate)
                return [.. _faults];
        }
    }

    /// <summary>
    /// Records that a client is using a resource until the returned object is disposed. <paramref name="claimsOwnership"/> returns false
    /// once the client knows that it has lost the lock.
    /// </summary>
    public IDisposable Enter(string thing, string holder, Func<bool> claimsOwnership)
    {
        var presence = new Presence(this, thing, holder, claimsOwnership);
        lock (_gate)
        {
            // The test may have expired the client's session while it was entering.
            if (claimsOwnership() && _inside.Find(other => other.Thing == thing && other.ClaimsOwnership()) is { } other)
                _faults.Add($"{holder} worked on {thing} at the same time as {other.Holder}");
            _inside.Add(presence);
        }

        return presence;
    }

    /// <summary>Returns whether a resource is in use by <paramref name="holder"/>, or by any client if that is null.</summary>
    public bool IsTaken(string thing, string? holder = null)
    {
        lock (_gate)
            return _inside.Exists(p => p.Thing == thing && (holder is null || p.Holder == holder) && p.ClaimsOwnership());
    }

    private sealed class Presence(Sections sections, string thing, string holder, Func<bool> claimsOwnership) : IDisposable
    {
        public string Thing => thing;

        public string Holder => holder;

        public Func<bool> ClaimsOwnership => claimsOwnership;

        public void Dispose()
        {
            lock (sections._gate)
                sections._inside.Remove(this);
        }
    }
}
