using Coordination.Simulation.Scenarios;

namespace Coordination.Simulation.Episodes;

/// <summary>
/// A sequence of faults, each injected after the previous one has taken effect. Independent random faults rarely produce such a sequence.
/// Unlike a <c>Scenario</c>, an episode needs no special run parameters, so a random run can play episodes before its random faults.
/// </summary>
/// <param name="Name">A one-sentence description.</param>
/// <param name="Execute">The script. Every member is serving when it starts.</param>
internal sealed record Episode(string Name, Action<ScenarioContext, RandomSource> Execute)
{
    private const ulong Purpose = 0xE915;

    /// <summary>Every episode, in the order in which a run plays them.</summary>
    public static readonly Episode[] All =
    [
        LeaderEpisodes.Suspended,
        LeaderEpisodes.Stranded,
        NetworkEpisodes.BlockedPort,
        DiskEpisodes.Foreign,

        // Run the damaged-file episode last: the member may detect the damage at any later restart, and then cannot vote in other episodes.
        DiskEpisodes.Damaged,
    ];

    /// <summary>Whether the episode can run with a given plan.</summary>
    public Func<RunPlan, bool> Fits { get; init; } = static _ => true;

    /// <summary>The coverage probes that prove that the episode produced the intended situation.</summary>
    public string[] CoverageProbes { get; init; } = [];

    /// <summary>Chooses the episodes of a random run. Episodes require at least three voters and no reconfiguration.</summary>
    public static Episode[] Draw(RunPlan plan)
    {
        RandomSource random = new(plan.Seed ^ Purpose);
        return plan.Reconfigures || plan.Voters < 3 ? [] : [.. All.Where(episode => random.NextBool(250) && episode.Fits(plan))];
    }

    /// <summary>Creates a scenario that runs only this episode, without random faults.</summary>
    public Scenario ToScenario() => new(Name, context =>
    {
        context.Begin();
        context.Commit(5);
        Execute(context, new RandomSource(context.Cluster.Plan.Seed));
    })
    {
        CoverageProbes = CoverageProbes,
    };

    /// <inheritdoc/>
    public override string ToString() => Name;
}
