namespace Coordination.Simulation;

/// <summary>Features that only some runs enable.</summary>
internal sealed record RareFeatures
{
    public static readonly RareFeatures None = new();

    // This seed mask disables all of these features in the first ten runs, which find most planted defects.
    private const ulong Purpose = 0xDF4F;

    /// <summary>Whether clients put quotas on subtrees, and servers enforce them.</summary>
    public bool HasQuotas { get; init; }

    /// <summary>How many of 1,000 reconnects use a wrong password.</summary>
    public int WrongPasswords { get; init; }

    /// <summary>How many of a thousand election messages arrive twice.</summary>
    public int DuplicateVotes { get; init; }

    /// <summary>The size limit for a session's ephemeral paths in its close transaction.</summary>
    public int MaxEphemeralBytes { get; init; } = 0xfffff;

    /// <summary>Whether the scenario corrupts trees on purpose. If it does not, a wrong digest fails the run immediately.</summary>
    public bool Diverges { get; init; }

    /// <summary>Draws the features from a separate random source, so that they do not affect the other draws.</summary>
    public static RareFeatures Draw(ulong seed)
    {
        RandomSource random = new(seed ^ Purpose);
        return !random.NextBool(300) ? None : new RareFeatures
        {
            HasQuotas = random.NextBool(600),
            WrongPasswords = random.NextBool(600) ? 200 : 0,
            DuplicateVotes = random.NextBool(600) ? random.Of(20, 200) : 0,
        };
    }
}
