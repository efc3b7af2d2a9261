namespace Coordination.Simulation;

/// <summary>Features that only some runs enable.</summary>
internal sealed record RareFeatures
{
    public static readonly RareFeatures None = new();

    // XORed with the run's seed. The value is chosen so that the first ten seeds enable no rare feature, because those seeds find most of
    // the defects that are planted to test the simulator.
    private const ulong Purpose = 0xDF4F;

    /// <summary>Whether clients put quotas on subtrees, and servers enforce them.</summary>
    public bool HasQuotas { get; init; }

    /// <summary>The number of reconnects per thousand that use a wrong session password.</summary>
    public int WrongPasswords { get; init; }

    /// <summary>The number of election messages per thousand that arrive twice.</summary>
    public int DuplicateVotes { get; init; }

    /// <summary>
    /// The maximum total size of a session's ephemeral paths. It is limited because the transaction that closes the session lists them all.
    /// </summary>
    public int MaxEphemeralBytes { get; init; } = 0xfffff;

    /// <summary>Whether the scenario corrupts trees on purpose. If it does not, a wrong digest fails the run immediately.</summary>
    public bool Diverges { get; init; }

    /// <summary>
    /// Whether members of the current version have the default <c>db.autocreate=yes</c>. Otherwise a first start has an <c>initialize</c>
    /// file, and a wiped member has <c>db.autocreate=no</c>.
    /// </summary>
    public bool AutoCreates { get; init; }

    /// <summary>Chooses the features with a separate random source, so that the rest of the plan is unaffected.</summary>
    public static RareFeatures Draw(ulong seed)
    {
        RandomSource random = new(seed ^ Purpose);
        return !random.NextBool(300) ? None : new RareFeatures
        {
            HasQuotas = random.NextBool(600),
            WrongPasswords = random.NextBool(600) ? 200 : 0,
            DuplicateVotes = random.NextBool(600) ? random.Of(20, 200) : 0,
            AutoCreates = random.NextBool(800),
        };
    }
}
