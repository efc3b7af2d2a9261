namespace Coordination.Simulation;

/// <summary>
/// A SplitMix64 random source. Unlike <see cref="Random"/>, it is reproducible across .NET versions. Each component has its own instance,
/// so that a change in one component's random calls does not affect the others.
/// </summary>
internal sealed class RandomSource(ulong seed)
{
    private ulong _state = seed;

    public ulong Next()
    {
        ulong z = _state += 0x9E3779B97F4A7C15;
        z = (z ^ (z >> 30)) * 0xBF58476D1CE4E5B9;
        z = (z ^ (z >> 27)) * 0x94D049BB133111EB;
        return z ^ (z >> 31);
    }

    /// <summary>A number from 0 (inclusive) to the limit (exclusive).</summary>
    public int Below(int limit) => (int)((Next() >> 33) % (uint)limit);

    /// <summary>A number between two inclusive limits.</summary>
    public int Between(int min, int max) => min + Below(max - min + 1);

    /// <summary>Returns true with a probability given in thousandths.</summary>
    public bool NextBool(int perThousand) => Below(1000) < perThousand;

    /// <summary>A number from 0 (inclusive) to 1 (exclusive).</summary>
    public double Fraction() => (Next() >> 11) * (1.0 / (1L << 53));

    /// <summary>An exponentially distributed delay with the given mean.</summary>
    public long Exponential(long mean) => (long)(-Math.Log(1 - Fraction()) * mean);

    public T Of<T>(params ReadOnlySpan<T> choices) => choices[Below(choices.Length)];

    public RandomSource Fork() => new(Next());

    public Random ToRandom() => new((int)(Next() >> 33));
}
