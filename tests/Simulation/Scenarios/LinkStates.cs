namespace Coordination.Simulation.Scenarios;

/// <summary>
/// Scenarios for every partition of three servers: each of the six one-way links is up or down, and each server is the initial leader once.
/// The ensemble must make progress whenever two servers are connected in both directions.
/// </summary>
internal static class LinkStates
{
    public const int Count = 64 * 3;

    private static readonly (long From, long To)[] Directions = [(1, 2), (2, 1), (1, 3), (3, 1), (2, 3), (3, 2)];

    /// <summary>Creates the scenario for one link state.</summary>
    /// <param name="number">The low six bits select the cut directions, and the higher bits select the leader.</param>
    public static Scenario Of(int number)
    {
        int cuts = number % 64;
        long leader = 1 + (number / 64);
        return new Scenario($"{leader} leads, and {Describe(cuts)}", context => Execute(context, leader, cuts));
    }

    private static void Execute(ScenarioContext context, long leader, int cuts)
    {
        context.Begin();
        context.MakeLead(leader);
        for (int i = 0; i < Directions.Length; i++)
        {
            if ((cuts >> i & 1) != 0)
                context.Cluster.Network.Cut(Directions[i].From, Directions[i].To);
        }

        context.Pass(40);
        if (!HasMajority(cuts))
            return;

        context.Commit(10);
        context.Cluster.Probes.Hit("scenario-majority-goes-on");
    }

    private static bool HasMajority(int cuts) => (cuts & 0b11) == 0 || (cuts & 0b1100) == 0 || (cuts & 0b11_0000) == 0;

    private static string Describe(int cuts) => cuts == 0
        ? "no link is cut"
        : "cut: " + string.Join(", ", Directions.Where((_, i) => (cuts >> i & 1) != 0).Select(static way => $"{way.From} to {way.To}"));
}
