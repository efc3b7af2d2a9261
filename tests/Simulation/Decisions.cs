namespace Coordination.Simulation;

/// <summary>A random event of a run: a fault or a client request.</summary>
/// <param name="Actor">The client's number; 0 for a fault.</param>
/// <param name="Number">The actor's sequence number. Faults of the same round share a number.</param>
/// <param name="Kind">The name of the fault or operation.</param>
internal readonly record struct Decision(int Actor, int Number, string Kind)
{
    /// <inheritdoc/>
    public override string ToString() => Actor == 0 ? $"{Kind} {Number}" : $"{Kind} {Number} of client {Actor}";
}

/// <summary>
/// Records the random faults and requests of a run. Omitting one from a rerun does not change the random choices of the others, so
/// <c>Shrinker</c> can minimize a failing run by omitting them.
/// </summary>
/// <param name="kept">The only decisions to execute; null for all.</param>
internal sealed class Decisions(IReadOnlySet<Decision>? kept)
{
    public List<Decision> Executed { get; } = [];

    /// <summary>Records the decision and returns true, or returns false if the shrinker has removed it from the run.</summary>
    public bool Allow(in Decision decision)
    {
        if (kept is not null && !kept.Contains(decision))
            return false;
        Executed.Add(decision);
        return true;
    }
}
