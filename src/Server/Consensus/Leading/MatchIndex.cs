namespace Coordination.Server.Consensus.Leading;

/// <summary>
/// Keeps one value per voter, such as an acknowledged zxid or a ping round, and finds the highest value that a quorum has reached. It
/// allocates nothing after construction.
/// </summary>
internal sealed class MatchIndex
{
    private readonly Quorum _quorum;
    private readonly long[] _matches;
    private readonly int[] _descending;

    public MatchIndex(Quorum quorum)
    {
        _quorum = quorum;
        _matches = new long[quorum.Voters.Length];
        _matches.AsSpan().Fill(long.MinValue);
        _descending = [.. Enumerable.Range(0, _matches.Length)];
    }

    /// <summary>The highest value that every member of some quorum has reached, or <see cref="long.MinValue"/>.</summary>
    public long Reached
    {
        get
        {
            Sort();
            VoterSet set = default;
            foreach (int index in _descending)
            {
                if (_matches[index] == long.MinValue)
                    break;
                set = set.Union(VoterSet.Of(index));
                if (_quorum.IsHeldBy(set))
                    return _matches[index];
            }

            return long.MinValue;
        }
    }

    /// <summary>Sets a voter's value. Non-voters are ignored.</summary>
    public void Set(long sid, long mark)
    {
        int index = _quorum.Voters.BinarySearch(sid);
        if (index >= 0)
            _matches[index] = mark;
    }

    // Insertion sort: there are few voters, and their order rarely changes.
    private void Sort()
    {
        for (int i = 1; i < _descending.Length; i++)
        {
            int index = _descending[i];
            int j = i - 1;
            for (; j >= 0 && _matches[_descending[j]] < _matches[index]; j--)
                _descending[j + 1] = _descending[j];
            _descending[j + 1] = index;
        }
    }
}
