namespace Coordination.Server.Consensus;

/// <summary>
/// ZAB's accepted and current epochs, as saved on disk. A new value is used only after it is saved. Neither epoch decreases, and the
/// accepted epoch is never below the current epoch.
/// </summary>
internal sealed class Epochs
{
    private readonly Dictionary<long, int> _yielded = [];
    private readonly ZabOutbox _outbox;

    public Epochs(int accepted, int current, ZabOutbox outbox)
    {
        Accepted = Math.Max(accepted, current);
        Current = current;
        _outbox = outbox;
    }

    /// <summary>The highest epoch that this server has promised to follow.</summary>
    public int Accepted { get; private set; }

    /// <summary>The epoch of the last leader with which this server has synchronized.</summary>
    public int Current { get; private set; }

    public bool IsSaving { get; private set; }

    /// <summary>The leader whose epoch this server accepted last.</summary>
    public long PromisedTo { get; set; }

    /// <summary>
    /// Whether this leader must step down because a voter has accepted a higher epoch. Returns true only the first time that a voter
    /// reports that epoch.
    /// </summary>
    public bool MustYieldTo(long voter, int accepted)
    {
        if (_yielded.GetValueOrDefault(voter) >= accepted)
            return false;

        _yielded[voter] = accepted;
        return true;
    }

    /// <summary>Queues a disk command that saves both epochs after the entries logged so far.</summary>
    public void Save(int accepted, int current)
    {
        InvariantException.Require(!IsSaving, "An epoch save started while another was in progress.");
        InvariantException.Require(accepted >= Accepted && current >= Current && accepted >= current,
            "An epoch decreased, or the current epoch exceeds the accepted epoch.");
        IsSaving = true;
        _outbox.Disk.Add(new DiskCommand(
            DiskCommandKind.SaveEpochs, _outbox.Log.Entries.Count, AcceptedEpoch: accepted, CurrentEpoch: current));
    }

    public void Saved(int accepted, int current)
    {
        InvariantException.Require(IsSaving, "The disk confirmed an epoch save that was not requested.");
        InvariantException.Require(accepted >= Accepted && current >= Current, "The disk confirmed epochs below the saved ones.");
        IsSaving = false;
        Accepted = accepted;
        Current = current;
    }
}
