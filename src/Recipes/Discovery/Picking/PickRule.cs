namespace Coordination.Recipes;

/// <summary>Implements one <see cref="PickStrategy"/>. The picker calls it under its lock.</summary>
internal abstract class PickRule
{
    private uint _counter;

    public static PickRule Of(ServicePickerOptions options) => options.Strategy switch
    {
        PickStrategy.RoundRobin => new RoundRobinRule(),
        PickStrategy.Random => new RandomRule(),
        PickStrategy.Sticky => new StickyRule(),
        PickStrategy.LeastOutstanding => new LeastOutstandingRule(),
        PickStrategy.Weighted => new WeightedRule(options.Weight ?? ServiceWeight.Of),
        PickStrategy.ConsistentHash => new ConsistentHashRule(options.LoadBound),
        _ => throw new ArgumentOutOfRangeException(nameof(options), options.Strategy, "Strategy is not a defined PickStrategy value."),
    };

    /// <summary>Selects one candidate from a span that is not empty. Only <see cref="ConsistentHashRule"/> uses the key.</summary>
    public abstract Candidate Choose(ReadOnlySpan<Candidate> candidates, string? key);

    /// <summary>Selects a random candidate. The choice does not need to be cryptographically secure.</summary>
    protected static Candidate Any(ReadOnlySpan<Candidate> candidates) => candidates[Random.Shared.Next(candidates.Length)];

    protected int NextIndex(ReadOnlySpan<Candidate> candidates) => (int)(unchecked(_counter++) % (uint)candidates.Length);
}

internal sealed class RoundRobinRule : PickRule
{
    public override Candidate Choose(ReadOnlySpan<Candidate> candidates, string? key) => candidates[NextIndex(candidates)];
}

internal sealed class RandomRule : PickRule
{
    public override Candidate Choose(ReadOnlySpan<Candidate> candidates, string? key) => Any(candidates);
}

internal sealed class StickyRule : PickRule
{
    private string? _id;

    public override Candidate Choose(ReadOnlySpan<Candidate> candidates, string? key)
    {
        foreach (Candidate candidate in candidates)
        {
            if (candidate.Instance.Id == _id)
                return candidate;
        }

        Candidate next = Any(candidates);
        _id = next.Instance.Id;
        return next;
    }
}

internal sealed class LeastOutstandingRule : PickRule
{
    public override Candidate Choose(ReadOnlySpan<Candidate> candidates, string? key)
    {
        // Start at a different candidate each time, so that ties are resolved by round robin.
        int first = NextIndex(candidates);
        Candidate least = candidates[first];
        for (int i = 1; i < candidates.Length; i++)
        {
            Candidate other = candidates[(first + i) % candidates.Length];
            if (other.Load.Outstanding < least.Load.Outstanding)
                least = other;
        }

        return least;
    }
}

/// <summary>Smooth weighted round robin: the weights 3 and 1 produce a, a, b, a instead of a, a, a, b.</summary>
internal sealed class WeightedRule(Func<ServiceInstance, int> weight) : PickRule
{
    public override Candidate Choose(ReadOnlySpan<Candidate> candidates, string? key)
    {
        long total = 0;
        Candidate? best = null;
        foreach (Candidate candidate in candidates)
        {
            int share = candidate.Weight ??= Math.Max(0, weight(candidate.Instance));
            if (share == 0)
                continue;
            total += share;
            candidate.Load.Credit += share;
            if (best is null || candidate.Load.Credit > best.Load.Credit)
                best = candidate;
        }

        if (best is null)
            return candidates[NextIndex(candidates)];
        best.Load.Credit -= total;
        return best;
    }
}

/// <summary>
/// Rendezvous hashing with bounded loads: the instances are ranked for each key, and the highest-ranked instance below the load limit is
/// selected. A key therefore moves only if its instance is added, removed or overloaded.
/// </summary>
/// <param name="bound">The maximum number of in-flight calls per instance, as a multiple of the average.</param>
internal sealed class ConsistentHashRule(double bound) : PickRule
{
    public override Candidate Choose(ReadOnlySpan<Candidate> candidates, string? key)
    {
        if (key is null)
            return Any(candidates);

        long outstanding = 1;
        foreach (Candidate candidate in candidates)
            outstanding += candidate.Load.Outstanding;
        double capacity = Math.Ceiling(bound * outstanding / candidates.Length);
        ulong hash = StableHash.Of(key);
        Candidate? best = null;
        ulong highest = 0;
        foreach (Candidate candidate in candidates)
        {
            ulong rank = StableHash.Mix(hash ^ candidate.Load.Hash);
            if (candidate.Load.Outstanding < capacity && (best is null || rank > highest))
                (best, highest) = (candidate, rank);
        }

        // Concurrent calls may have brought every instance to its load limit since the total was computed.
        return best ?? Any(candidates);
    }
}
