namespace Coordination.Recipes.Tests;

/// <summary>Tracks which client works on which resource, and records violations of mutual exclusion.</summary>
internal sealed class Sections
{
    private readonly Lock _gate = new();
    private readonly List<Presence> _inside = [];
    private readonly List<string> _faults = [];

    /// <summary>A description of each overlap.</summary>
    public IReadOnlyList<string> Faults
    {
        get
        {
            lock (_gate)
                return [.. _faults];
        }
    }

    /// <summary>Records that a client starts to work on a resource.</summary>
    /// <param name="thing">The resource's name.</param>
    /// <param name="who">The client's name.</param>
    /// <param name="believes">Returns whether the client still considers itself the holder. It is false once the client knows of its
    /// loss.</param>
    /// <returns>To be disposed when the work is done.</returns>
    public IDisposable Enter(string thing, string who, Func<bool> believes)
    {
        var presence = new Presence(this, thing, who, believes);
        lock (_gate)
        {
            // The test may have expired the client's session while it was entering.
            if (believes() && _inside.Find(other => other.Thing == thing && other.Believes()) is { } other)
                _faults.Add($"{who} worked on {thing} beside {other.Who}");
            _inside.Add(presence);
        }

        return presence;
    }

    /// <summary>Returns whether the given client, or any client if it is null, is working on a resource.</summary>
    public bool IsTaken(string thing, string? who = null)
    {
        lock (_gate)
            return _inside.Exists(p => p.Thing == thing && (who is null || p.Who == who) && p.Believes());
    }

    private sealed class Presence(Sections sections, string thing, string who, Func<bool> believes) : IDisposable
    {
        public string Thing => thing;

        public string Who => who;

        public Func<bool> Believes => believes;

        public void Dispose()
        {
            lock (sections._gate)
                sections._inside.Remove(this);
        }
    }
}
