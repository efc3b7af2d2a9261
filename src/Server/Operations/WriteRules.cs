namespace Coordination.Server.Operations;

/// <summary>Settings for validating writes. They do not affect transactions that are already in the log.</summary>
internal sealed record WriteRules
{
    /// <summary>Whether znodes with a time to live may be created (<c>extendedTypesEnabled</c>).</summary>
    public bool ExtendedTypes { get; init; }

    /// <summary>Whether a write that exceeds a hard limit is rejected (<c>enforceQuota</c>). Otherwise it is only reported.</summary>
    public bool EnforceQuota { get; init; }

    /// <summary>Whether reconfiguration is enabled (<c>reconfigEnabled</c>). It also requires an ensemble.</summary>
    public bool ReconfigEnabled { get; init; }

    /// <summary>The fewest voters allowed after a reconfig: two, as in Apache, or one with <c>standaloneEnabled=false</c>.</summary>
    public int MinVoters { get; init; } = 2;

    /// <summary>The maximum number of voters that the consensus code supports.</summary>
    public int MaxVoters { get; init; } = 255;
}
