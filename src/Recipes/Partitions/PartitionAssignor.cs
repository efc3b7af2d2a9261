namespace Coordination.Recipes;

/// <summary>Computes the next assignment. The result depends only on the arguments, and a second call changes nothing.</summary>
/// <remarks>
/// Partitions that the same members list form a pool, and each pool is balanced on its own. While the members learn one by one of an added or
/// removed partition, that partition is alone in its pool, so its moves displace no other.
/// </remarks>
internal static class PartitionAssignor
{
    /// <param name="members">The digest of each member's set, by member ID.</param>
    /// <param name="own">The caller's set, which is the only one that it can add to the assignment.</param>
    /// <param name="isSettled">Whether the IDs alone decide which members get a partition, if there are too few for all.</param>
    public static PartitionAssignment Next(
        PartitionAssignment previous, IReadOnlyDictionary<string, string> members, PartitionSet own, bool isSettled = false)
    {
        HashSet<string> listed = members.Values.ToHashSet(StringComparer.Ordinal);
        PartitionAssignment known = listed.Contains(own.Digest) && !previous.Covers(own.Digest) ? Add(own, previous) : previous;
        HashSet<string> uncovered = listed.Where(digest => !known.Covers(digest)).ToHashSet(StringComparer.Ordinal);
        Dictionary<string, int> loads = known.Shares
            .AggregateBy(static share => share.Owner, 0, static (sum, share) => sum + share.Partitions.Length, StringComparer.Ordinal)
            .ToDictionary(StringComparer.Ordinal);

        // A member that has yet to add its new set keeps its partitions, and gets no others.
        bool IsFrozen(PartitionShare share) => members.TryGetValue(share.Owner, out string? digest) && uncovered.Contains(digest);

        // With several pools, the same member would win all of them.
        bool picksById = isSettled && listed.Count(digest => digest != PartitionSet.Empty.Digest) == 1;
        List<PartitionShare> next = [];
        foreach (IGrouping<string, PartitionShare> pool in known.Shares
            .Select(share => share with { Sets = [.. share.Sets.Where(listed.Contains)] })
            .GroupBy(static share => string.Join(' ', share.Sets), StringComparer.Ordinal))
        {
            string[] sets = pool.First().Sets;
            string[] candidates = [.. members.Keys.Where(id => sets.Contains(members[id], StringComparer.Ordinal))];
            IEnumerable<PartitionShare> balanced = Balance([.. pool.Where(share => !IsFrozen(share))], sets, candidates, loads, picksById);
            next.AddRange(balanced.Concat(pool.Where(IsFrozen)).OrderBy(static share => share.Owner, StringComparer.Ordinal));
        }

        return previous with { Shares = [.. next] };
    }

    private static PartitionAssignment Add(PartitionSet set, PartitionAssignment previous)
    {
        IEnumerable<PartitionShare> split = previous.Shares.SelectMany(share => share.Partitions.GroupBy(set.Contains).Select(part =>
            new PartitionShare(share.Owner, part.Key ? [.. share.Sets.Append(set.Digest).Order(StringComparer.Ordinal)] : share.Sets, [.. part])));
        string[] added = [.. set.Keys.Except(previous.Shares.SelectMany(static share => share.Partitions), StringComparer.Ordinal)];
        return previous with { Shares = [.. split, new(Owner: "", [set.Digest], added)] };
    }

    /// <summary>Gives the candidates counts that differ by at most one, with the fewest moves.</summary>
    private static IEnumerable<PartitionShare> Balance(
        PartitionShare[] pool, string[] sets, string[] candidates, Dictionary<string, int> loads, bool picksById)
    {
        // An owner gives up its last partitions first. After two pools have merged, those are the ones that were just added.
        Dictionary<string, string[]> held = pool.OrderByDescending(static share => share.Partitions.Length)
            .GroupBy(static share => share.Owner, StringComparer.Ordinal)
            .ToDictionary(static own => own.Key, static own => own.SelectMany(static share => share.Partitions).ToArray(), StringComparer.Ordinal);
        int total = pool.Sum(static share => share.Partitions.Length);

        // The larger quotas go to the members that already hold the most.
        bool ignoresHistory = picksById && total < candidates.Length;
        Dictionary<string, int> quotas = candidates
            .OrderBy(id => ignoresHistory ? default : (-held.GetValueOrDefault(id, []).Length, loads.GetValueOrDefault(id)))
            .ThenBy(static id => id, StringComparer.Ordinal)
            .Select((id, rank) => (id, (total + candidates.Length - 1 - rank) / candidates.Length))
            .ToDictionary(StringComparer.Ordinal);
        var free = new Queue<string>(
            held.SelectMany(own => quotas.TryGetValue(own.Key, out int quota) ? own.Value.Skip(quota) : Rotate(own.Key, own.Value)));
        foreach ((string id, int quota) in quotas.Where(static quota => quota.Value > 0))
        {
            string[] kept = held.GetValueOrDefault(id, []);
            string[] partitions = new string[quota];
            for (int i = 0; i < quota; i++)
                partitions[i] = i < kept.Length ? kept[i] : free.Dequeue();
            yield return new(id, sets, partitions);
        }
    }

    /// <summary>In a fixed order, a crash loop would always pass the same partitions to the next dead member.</summary>
    private static IEnumerable<string> Rotate(string formerOwner, string[] partitions)
    {
        int first = (int)(RendezvousHash.Weight(formerOwner, "") % (ulong)Math.Max(1, partitions.Length));
        return partitions.Skip(first).Concat(partitions.Take(first));
    }
}
