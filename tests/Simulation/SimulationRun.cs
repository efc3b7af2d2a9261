using Coordination.Simulation.Ensemble;
using Coordination.Simulation.Episodes;
using Coordination.Simulation.Scenarios;

namespace Coordination.Simulation;

/// <summary>The seed, final state and violation (null if none) of a run.</summary>
internal sealed record RunResult(ulong Seed, SimulatedCluster Cluster, ViolationException? Failure)
{
    /// <summary>A summary that includes the hash of all events, for checking that a rerun is identical.</summary>
    public string Outcome => $"seed {Seed}: hash {Cluster.Hash:x16}, {Cluster.Steps} steps";
}

/// <summary>One simulation: injects random faults or plays a scenario, and then runs the <see cref="FinalChecks"/>.</summary>
internal sealed class SimulationRun(RunPlan plan, Scenario? scenario = null)
{
    private const int Comparisons = 8;

    /// <summary>
    /// Fault injection ends early after this many steps. Steps get slower as the tree grows, so the few runs with many busy clients would
    /// otherwise use most of the time.
    /// </summary>
    private const long MaxSteps = 30_000;

    private readonly SimulatedCluster _cluster = new(plan);

    public SimulationRun(ulong seed)
        : this(RunPlan.Draw(seed))
    {
    }

    /// <summary>An optional writer that receives every step.</summary>
    public TextWriter? Everything { get; init; }

    public RunResult Run()
    {
        _cluster.Trace.Everything = Everything;
        try
        {
            if (scenario is null)
                Begin();
            else
                scenario.Execute(new ScenarioContext(_cluster));
            FinalChecks finalChecks = new(_cluster);
            finalChecks.Heal(mayLose: scenario is null);
            finalChecks.Compare();
            return new RunResult(plan.Seed, _cluster, null);
        }
        catch (ViolationException violation)
        {
            return new RunResult(plan.Seed, _cluster, violation);
        }
        catch (Exception stopped)
        {
            // Step already converts exceptions to violations, but scenarios also start servers outside Step.
            return new RunResult(plan.Seed, _cluster, new ViolationException("stopped", $"{stopped.GetType().Name}: {stopped.Message}", stopped));
        }
    }

    private void Begin()
    {
        foreach (SimulatedServer server in _cluster.Servers)
        {
            if (_cluster.Configuration.Find(server.Sid) is not null)
                server.Start();
        }

        foreach (Clients.SimulatedClient client in _cluster.Clients)
            client.Start();
        RunEpisodes();
        _cluster.Faults.Begin();
        for (int i = 1; i <= Comparisons && _cluster.Steps < MaxSteps; i++)
        {
            _cluster.RunUntil(plan.SafetyMilliseconds * 1000L * i / Comparisons, MaxSteps);
            CompareTrees();
        }
    }

    private void RunEpisodes()
    {
        RandomSource random = new(plan.Seed);
        foreach (Episode episode in plan.Episodes)
        {
            RandomSource own = random.Fork();
            if (!_cluster.Faults.Allow(episode.Name))
                continue;
            ScenarioContext context = new(_cluster);
            context.Pass(own.Between(1, 10));
            context.RequireAllToServe();
            episode.Execute(context, own);
        }
    }

    /// <summary>Compares the up-to-date trees with the model during the run, because a wrong tree may be replaced before the end.</summary>
    private void CompareTrees()
    {
        foreach (SimulatedServer server in _cluster.Servers)
        {
            if (server.IsServing && server.Replica!.LastProcessed == _cluster.Committed.Last)
                Rules.TreeComparison.CompareZnodes(server, _cluster.Model);
        }
    }
}
