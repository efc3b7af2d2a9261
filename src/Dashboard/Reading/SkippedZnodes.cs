using Coordination.Protocol;

namespace Coordination.Dashboard;

/// <summary>The number of znodes that a walk could not read or list, and the first few of them.</summary>
internal sealed record SkippedZnodes(int Count, IReadOnlyList<ZnodePath> First)
{
    private const int MaxNamed = 3;

    public static SkippedZnodes None { get; } = new(0, []);

    public string Names => string.Join(", ", First.Select(static path => ViewJson.Clip(path.Value))) + (Count > First.Count ? ", …" : "");

    public SkippedZnodes With(ZnodePath path) => new(Count + 1, First.Count < MaxNamed ? [.. First, path] : First);
}
