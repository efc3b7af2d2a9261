namespace Coordination.Recipes;

/// <summary>An instance that can be picked.</summary>
/// <param name="Instance">The latest description of the instance.</param>
/// <param name="Load">The local load and failure state, kept for as long as the instance is registered.</param>
internal sealed record Candidate(ServiceInstance Instance, CandidateLoad Load)
{
    public int? Weight { get; set; }
}

/// <summary>The load and failure state of an instance in this process. Any thread can access it.</summary>
/// <param name="set">The candidates of the same picker.</param>
internal sealed class CandidateLoad(string id, CandidateSet set)
{
    private int _outstanding;
    private long _downUntil;

    /// <summary>The hash of the instance's ID, for <see cref="ConsistentHashRule"/>.</summary>
    public ulong Hash { get; } = StableHash.Of(id);

    public int Outstanding => Volatile.Read(ref _outstanding);

    /// <summary>
    /// The instance's score under <see cref="WeightedRule"/>. Each pick adds the instance's weight to it. The highest score wins and is
    /// then reduced by the sum of all weights.
    /// </summary>
    public long Credit { get; set; }

    /// <summary>Adds 1 when a call begins, or -1 when it ends.</summary>
    public void Count(int change) => Interlocked.Add(ref _outstanding, change);

    /// <summary>Excludes the instance from picks for a time, starting now.</summary>
    /// <param name="length">The duration, or zero to include the instance again.</param>
    public void ExcludeFor(TimeSpan length, TimeProvider time)
    {
        long until = long.CreateSaturating(time.GetTimestamp() + ((Int128)length.Ticks * time.TimestampFrequency / TimeSpan.TicksPerSecond));
        Volatile.Write(ref _downUntil, until);
        set.NoteDown(until);
    }

    /// <summary>Returns whether the instance is excluded at <paramref name="now"/>, a timestamp of the picker's clock.</summary>
    public bool IsDown(long now) => now < Volatile.Read(ref _downUntil);
}
