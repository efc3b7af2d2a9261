using Coordination.Simulation.Scenarios;

namespace Coordination.Simulation.Episodes;

/// <summary>
/// A sequence of faults in which each one waits for the effect of the previous one. Independent random faults rarely line up this way.
/// Unlike a scenario, an episode works with any plan, so random runs play episodes before their random faults begin.
/// </summary>
/// <param name="Name">A one-sentence description.</param>
/// <param name="Execute">The script. It starts with every member serving.</param>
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

        // This episode runs last, because a member can detect the damage at any later start and then loses its vote.
        DiskEpisodes.Damaged,
    ];

    /// <summary>Whether a plan has what the episode needs.</summary>
    public Func<RunPlan, bool> Fits { get; init; } = static _ => true;

    /// <summary>The coverage probes that show that the episode reached its state.</summary>
    public string[] CoverageProbes { get; init; } = [];

    /// <summary>Chooses the episodes of a random run. They need a fixed membership that can lose a voter.</summary>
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
