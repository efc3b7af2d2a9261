using System.Runtime.InteropServices;

namespace Coordination.Server.Tests.Consensus.Cluster;

/// <summary>
/// Explores a simulation's states breadth first. A simulation cannot be copied, so each state is reached by replaying its steps from the
/// start.
/// </summary>
/// <param name="begin">Creates the initial state, which must be the same every time.</param>
/// <param name="detours">How many times a path may deviate from the default order of deliveries and disk operations.</param>
internal sealed class Exploration(Func<ExploredCore> begin, int detours)
{
    // Maps the hash of each visited state to the number of detours (deviations from the default order) that were still allowed there. A
    // state is explored again if it is reached with more detours left.
    private readonly Dictionary<ulong, int> _seen = [];
    private readonly List<(int Parent, int Choice, int Detours)> _steps = [(-1, -1, detours)];
    private readonly SortedSet<string> _probes = new(StringComparer.Ordinal);
    private int _committed;

    public int States => _seen.Count;

    public int Depth { get; private set; }

    /// <summary>Whether every reachable state was explored.</summary>
    public bool IsComplete { get; private set; }

    /// <summary>The packet types that were sent.</summary>
    public IReadOnlyCollection<string> Probes => _probes;

    public void Run(int limit)
    {
        for (int first = 0; first < _steps.Count; Depth++)
        {
            int end = _steps.Count;
            for (; first < end; first++)
            {
                if (States >= limit)
                    return;
                Expand(first);
            }
        }

        IsComplete = true;
    }

    /// <inheritdoc/>
    public override string ToString() =>
        $"{States} states{(IsComplete ? ", which are all," : "")} to depth {Depth}, up to {_committed} entries committed, {string.Join(' ', _probes)}";

    private void Expand(int at)
    {
        ExploredCore cluster = Replay(at);
        int count = cluster.Choices().Count;
        int ordinary = cluster.Ordinary;
        for (int choice = 0; choice < count; choice++)
        {
            int left = _steps[at].Detours - (choice > 0 && choice < ordinary ? 1 : 0);
            if (left < 0)
                continue;
            cluster = choice == 0 ? cluster : Replay(at);
            try
            {
                cluster.Do(cluster.Choices()[choice]);
            }
            catch (Exception wrong)
            {
                Assert.Fail($"After {string.Join(' ', PathTo(at))} {choice}: {wrong}");
            }

            _probes.UnionWith(cluster.Cluster.Check.Probes);
            _committed = Math.Max(_committed, cluster.Cluster.Check.CommittedCount);
            ref int known = ref CollectionsMarshal.GetValueRefOrAddDefault(_seen, cluster.Fingerprint(), out bool isKnown);
            if (isKnown && known >= left)
                continue;
            known = left;
            _steps.Add((at, choice, left));
        }
    }

    private List<int> PathTo(int at)
    {
        List<int> path = [];
        for (; _steps[at].Parent >= 0; at = _steps[at].Parent)
            path.Add(_steps[at].Choice);
        path.Reverse();
        return path;
    }

    private ExploredCore Replay(int at)
    {
        ExploredCore cluster = begin();
        foreach (int choice in PathTo(at))
            cluster.Do(cluster.Choices()[choice]);
        return cluster;
    }
}
