namespace Coordination.Simulation;

internal sealed class ViolationException(string rule, string detail, Exception? inner = null) : Exception($"{rule}: {detail}", inner)
{
    /// <summary>The invariant's short name, as listed in docs/internals/simulation.md.</summary>
    public string Rule { get; } = rule;
}
