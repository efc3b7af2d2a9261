using System.Runtime.InteropServices;

namespace Coordination.Simulation.Rules;

internal sealed class Probes
{
    private readonly Dictionary<string, long> _hits = new(StringComparer.Ordinal);
    private readonly Dictionary<string, int> _runs = new(StringComparer.Ordinal);

    public IReadOnlyDictionary<string, long> Hits => _hits;

    /// <summary>The number of runs that hit a probe, among those merged by <see cref="Add"/>.</summary>
    public int RunsWith(string name) => _runs.GetValueOrDefault(name);

    public void Hit(string name) => CollectionsMarshal.GetValueRefOrAddDefault(_hits, name, out _)++;

    /// <summary>Merges the hits of another run.</summary>
    public void Add(Probes other)
    {
        foreach ((string name, long count) in other._hits)
        {
            CollectionsMarshal.GetValueRefOrAddDefault(_hits, name, out _) += count;
            CollectionsMarshal.GetValueRefOrAddDefault(_runs, name, out _)++;
        }
    }
}
