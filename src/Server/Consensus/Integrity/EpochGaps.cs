using Coordination.Protocol;

namespace Coordination.Server.Consensus.Integrity;

/// <summary>
/// An immutable list of the epoch changes in the committed history. Each change is stored as a gap: the range of zxids between one epoch's
/// last transaction and the start of the next epoch. If a member has a zxid inside one of the leader's gaps, the leader lacks that
/// transaction. This check works even after the leader has purged its logs.
/// </summary>
internal sealed class EpochGaps
{
    /// <summary>How many of the newest gaps are kept. They fit into one disk sector with the rest of a <see cref="CommitRecord"/>.</summary>
    public const int Limit = 28;

    private const int GapSize = sizeof(long) + (2 * sizeof(int));

    private readonly Gap[] _gaps;

    private EpochGaps(IEnumerable<Gap> gaps) =>
        _gaps = [.. gaps.DistinctBy(static gap => gap.Epoch).OrderBy(static gap => gap.Epoch).TakeLast(Limit)];

    public static EpochGaps None { get; } = new([]);

    /// <exception cref="JuteFormatException">The bytes end early.</exception>
    public static EpochGaps Read(ref JuteReader reader)
    {
        var gaps = new Gap[Math.Max(0, reader.ReadCount(GapSize))];
        for (int i = 0; i < gaps.Length; i++)
            gaps[i] = new Gap(new Zxid(reader.ReadInt64()), reader.ReadInt32(), reader.ReadInt32());
        return new EpochGaps(gaps);
    }

    public void Write(ref JuteWriter writer)
    {
        writer.WriteInt32(_gaps.Length);
        foreach ((Zxid after, int epoch, int stamp) in _gaps)
        {
            writer.WriteInt64(after.Value);
            writer.WriteInt32(epoch);
            writer.WriteInt32(stamp);
        }
    }

    /// <summary>Returns a copy that also records the start of an epoch.</summary>
    /// <param name="after">The last transaction before the epoch.</param>
    /// <param name="time">The timestamp of the epoch's first transaction. It distinguishes two epochs with the same number.</param>
    public EpochGaps With(Zxid after, int epoch, long time = 0) => new(_gaps.Prepend(new Gap(after, epoch, unchecked((int)time))));

    /// <summary>Adds the gaps that another member has recorded for the same history.</summary>
    public EpochGaps With(EpochGaps other) => new(other._gaps.Concat(_gaps));

    /// <summary>The gaps that remain if the history is cut back to the given epoch.</summary>
    public EpochGaps UpTo(int epoch) => new(_gaps.Where(gap => gap.Epoch <= epoch));

    /// <summary>If a zxid lies in a gap, returns the last transaction before that gap; otherwise null.</summary>
    public Zxid? FindSkip(Zxid zxid)
    {
        foreach ((Zxid after, int epoch, _) in _gaps)
        {
            if (after < zxid && zxid.Epoch < epoch)
                return after;
        }

        return null;
    }

    /// <summary>
    /// If two histories disagree on how an epoch ends or begins, returns their last common transaction; otherwise null. Comparing zxids is
    /// not enough: members that lost their data can reuse an epoch number, so equal zxids can refer to different transactions.
    /// </summary>
    public Zxid? FindFork(EpochGaps other) => FindSkipOfAny(other) ?? other.FindSkipOfAny(this) ?? FindOtherStart(other);

    /// <summary>Whether the history is known to contain a zxid, because the zxid's epoch is recorded as ending at or after it.</summary>
    public bool Contains(Zxid zxid) => Array.Exists(_gaps, gap => gap.After.Epoch == zxid.Epoch && gap.After >= zxid);

    // Skip zxids with counter 0, which mark the start of an epoch and are not transactions.
    private Zxid? FindSkipOfAny(EpochGaps other) =>
        other._gaps.Where(static gap => gap.After.Counter > 0).Select(gap => FindSkip(gap.After)).FirstOrDefault(static end => end is not null);

    private Zxid? FindOtherStart(EpochGaps other) => _gaps
        .Where(gap => Array.Exists(other._gaps, remote => remote.Epoch == gap.Epoch && remote.Stamp != gap.Stamp))
        .Select(static gap => (Zxid?)gap.After).FirstOrDefault();

    private readonly record struct Gap(Zxid After, int Epoch, int Stamp);
}
