using Coordination.Simulation.Ensemble;
using Coordination.Simulation.Episodes;
using Coordination.Simulation.Scenarios;

namespace Coordination.Simulation;

/// <summary>The seed, final state and violation (null if none) of a run.</summary>
internal sealed record RunResult(ulong Seed, SimulatedCluster World, ViolationException? Failure)
{
    /// <summary>A summary with the hash of all events, for comparing the run with a rerun.</summary>
    public string Outcome => $"seed {Seed}: hash {World.Hash:x16}, {World.Steps} steps";
}

/// <summary>One run: injects random faults or plays a scenario, heals, requires progress, and compares the trees with the model.</summary>
internal sealed class SimulationRun(RunPlan plan, Scenario? scenario = null)
{
    private const int Comparisons = 8;

    /// <summary>
    /// The run heals early after this many steps. Steps get slower as the tree grows, so the few runs with many busy clients would
    /// otherwise use most of the time.
    /// </summary>
    private const long MaxSteps = 30_000;

    private readonly SimulatedCluster _world = new(plan);

    /// <summary>Creates a run whose plan is drawn from the seed.</summary>
    public SimulationRun(ulong seed)
        : this(RunPlan.Draw(seed))
    {
    }

    /// <summary>An optional writer that receives every step.</summary>
    public TextWriter? Everything { get; init; }

    public RunResult Run()
    {
        _world.Trace.Everything = Everything;
        try
        {
            if (scenario is null)
                Begin();
            else
                scenario.Play(new ScenarioContext(_world));
            FinalChecks aftermath = new(_world);
            aftermath.Heal(mayLose: scenario is null);
            aftermath.Compare();
            return new RunResult(plan.Seed, _world, null);
        }
        catch (ViolationException violation)
        {
            return new RunResult(plan.Seed, _world, violation);
        }
        catch (Exception stopped)
        {
            // Step wraps its own exceptions, but scenarios start servers outside a step.
            return new RunResult(plan.Seed, _world, new ViolationException("stopped", $"{stopped.GetType().Name}: {stopped.Message}", stopped));
        }
    }

    private void Begin()
    {
        foreach (SimulatedServer server in _world.Servers)
        {
            if (_world.Configuration.Find(server.Sid) is not null)
                server.Start();
        }

        foreach (Clients.SimulatedClient client in _world.Clients)
            client.Start();
        PlayEpisodes();
        _world.Faults.Begin();
        for (int i = 1; i <= Comparisons && _world.Steps < MaxSteps; i++)
        {
            _world.RunUntil(plan.SafetyMilliseconds * 1000L * i / Comparisons, MaxSteps);
            CompareTrees();
        }
    }

    private void PlayEpisodes()
    {
        RandomSource random = new(plan.Seed);
        foreach (Episode episode in plan.Episodes)
        {
            RandomSource own = random.Fork();
            if (!_world.Faults.Allow(episode.Name))
                continue;
            ScenarioContext stage = new(_world);
            stage.Pass(own.Between(1, 10));
            stage.RequireAllToServe();
            episode.Play(stage, own);
        }
    }

    /// <summary>Compares the up-to-date trees with the model during the run, because a wrong tree may be replaced before the end.</summary>
    private void CompareTrees()
    {
        foreach (SimulatedServer server in _world.Servers)
        {
            if (server.IsServing && server.Replica!.LastProcessed == _world.Committed.Last)
                Rules.TreeComparison.CompareZnodes(server, _world.Model);
        }
    }
}
