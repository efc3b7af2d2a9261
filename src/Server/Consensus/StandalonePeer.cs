using Coordination.Protocol;

namespace Coordination.Server.Consensus;

/// <summary>A standalone server, which commits an entry when its own disk has fsynced it.</summary>
/// <param name="last">The end of the recovered history.</param>
internal sealed class StandalonePeer(Zxid last) : IPeer
{
    private Zxid _delivered = last;

    public Zxid LastProposed { get; private set; } = last;

    public Zxid LastCommitted { get; private set; } = last;

    public bool MayPropose => true;

    public bool LeadsWithoutQuorum => false;

    public bool RefusesWrites { get; private set; }

    public long NextTickAt => long.MaxValue;

    public void BeginIteration(long now)
    {
    }

    public void Tick()
    {
    }

    public void SetDiskFull(bool isFull) => RefusesWrites = isFull;

    /// <summary>Drops all proposals and continues after the last zxid of a restored history.</summary>
    public void Restore(Zxid restored) => LastProposed = LastCommitted = _delivered = restored;

    public void Propose(Zxid zxid, ReadOnlySpan<byte> entry)
    {
        if (zxid != LastProposed.Next)
            throw new InvariantException($"Transaction {zxid} cannot follow {LastProposed}.");
        LastProposed = zxid;
    }

    public void Persisted(Zxid zxid)
    {
        if (zxid > LastProposed)
            throw new InvariantException($"The disk confirmed {zxid}, but the last proposal is {LastProposed}.");
        if (zxid > LastCommitted)
            LastCommitted = zxid;
    }

    public bool TryDeliver(out Zxid zxid, out ReadOnlySpan<byte> entry)
    {
        entry = default;
        zxid = _delivered.Next;
        if (zxid > LastCommitted)
            return false;

        _delivered = zxid;
        return true;
    }
}
