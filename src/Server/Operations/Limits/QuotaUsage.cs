using Coordination.Server.Tree;

namespace Coordination.Server.Operations;

/// <summary>The size of a subtree.</summary>
/// <param name="Count">The number of znodes, including the root.</param>
/// <param name="Bytes">The total data size in bytes.</param>
internal readonly record struct QuotaUsage(long Count, long Bytes)
{
    /// <summary>Measures the subtree under <paramref name="top"/>.</summary>
    /// <param name="known">The subtrees that are already measured, or null for none.</param>
    /// <param name="walked">Incremented for each znode visited.</param>
    public static QuotaUsage Measure(Znode top, Dictionary<Znode, QuotaUsage>? known, ref long walked)
    {
        long count = 0;
        long bytes = 0;
        Walk walk = new(top);
        do
        {
            walked++;
            if (known is not null && known.TryGetValue(walk.Current, out QuotaUsage part))
            {
                count += part.Count;
                bytes += part.Bytes;
                walk.SkipChildren();
                continue;
            }

            count++;
            bytes += walk.Current.Data.Length;
        }
        while (walk.MoveNext());

        return new QuotaUsage(count, bytes);
    }

    public static IEnumerable<Znode> Descend(Znode top)
    {
        Walk walk = new(top);
        do
            yield return walk.Current;
        while (walk.MoveNext());
    }

    /// <summary>Traverses a subtree without recursion, because a deep tree would overflow the stack.</summary>
    private struct Walk(Znode top)
    {
        private int _depth;
        private bool _skips;

        public Znode Current { get; private set; } = top;

        public void SkipChildren() => _skips = true;

        public bool MoveNext()
        {
            if (!_skips && Current.FirstChild is { } child)
            {
                Current = child;
                _depth++;
                return true;
            }

            _skips = false;
            while (_depth > 0)
            {
                if (Current.NextSibling is { } sibling)
                {
                    Current = sibling;
                    return true;
                }

                if (Current.Parent is not { } parent)
                    return false;
                Current = parent;
                _depth--;
            }

            return false;
        }
    }
}
