using Coordination.Protocol;
using Coordination.Server.Consensus;

namespace Coordination.Server.Tests.Consensus.Cluster;

/// <summary>
/// A simulated disk whose queued operations complete in order. A crash drops the queue, but may first write its oldest entries.
/// </summary>
internal sealed class PeerDisk
{
    private readonly Queue<Work> _queue = new();

    /// <summary>The whole history, including entries that only the snapshot contains.</summary>
    public List<Entry> Log { get; private set; } = [];

    /// <summary>How many entries exist only in the snapshot. The log cannot be read or truncated before this index.</summary>
    public int Fence { get; private set; }

    public int AcceptedEpoch { get; private set; }

    public int CurrentEpoch { get; private set; }

    /// <summary>The active configuration, or null while it is the initial one.</summary>
    public QuorumConfiguration? Committed { get; private set; }

    public QuorumConfiguration? Proposed { get; private set; }

    public Zxid Last => Log.Count > 0 ? Log[^1].Zxid : Zxid.Zero;

    public bool HasWork => _queue.Count > 0;

    public int Waiting => _queue.Count;

    public bool Contains(Zxid zxid) => IndexOf(zxid) >= 0;

    public int IndexOf(Zxid zxid)
    {
        int low = 0;
        int high = Log.Count - 1;
        while (low <= high)
        {
            int middle = (low + high) / 2;
            int order = Log[middle].Zxid.CompareTo(zxid);
            if (order == 0)
                return middle;
            if (order < 0)
                low = middle + 1;
            else
                high = middle - 1;
        }

        return -1;
    }

    /// <summary>
    /// Queues the log entries and disk commands of one event loop iteration. A command to install a snapshot installs
    /// <paramref name="snapshot"/>.
    /// </summary>
    public void Submit(ZabOutbox outbox, List<Entry>? snapshot)
    {
        int taken = 0;
        foreach (DiskCommand command in outbox.Disk)
        {
            SubmitEntries(outbox.Log, ref taken, command.AfterEntries);
            List<Entry>? image = null;
            if (command.Kind == DiskCommandKind.InstallSnapshot)
            {
                image = [.. snapshot!];
                for (int i = 0; i < command.Entries!.Entries.Count; i++)
                    image.Add(Entry.Read(command.Entries[i]));
                Assert.Equal(command.Zxid, image.Count == 0 ? Zxid.Zero : image[^1].Zxid);
            }

            _queue.Enqueue(new Work(command, null, image));
        }

        SubmitEntries(outbox.Log, ref taken, outbox.Log.Entries.Count);
    }

    /// <summary>Completes the oldest pending operation.</summary>
    /// <param name="treeCount">How many entries the tree has applied.</param>
    /// <param name="onCompleted">Receives an action that notifies the core, and the entries to rebuild the tree from, if needed.</param>
    public void Complete(int treeCount, Action<Action<ZabPeer>, List<Entry>?> onCompleted)
    {
        Work work = _queue.Dequeue();
        if (work.Entries is { } entries)
        {
            Append(entries);
            Zxid last = Last;
            onCompleted(peer => peer.Persisted(last), null);
            return;
        }

        DiskCommand command = work.Command;
        switch (command.Kind)
        {
            case DiskCommandKind.KeepProposed:
                Proposed = command.Configuration;
                break;
            case DiskCommandKind.ForgetProposed:
                Proposed = null;
                break;
            case DiskCommandKind.KeepCommitted:
                Committed = command.Configuration;
                if (Proposed?.Version <= Committed!.Version)
                    Proposed = null;
                break;
            case DiskCommandKind.SaveEpochs:
                Assert.True(command.AcceptedEpoch >= AcceptedEpoch && command.CurrentEpoch >= CurrentEpoch && command.CurrentEpoch <= command.AcceptedEpoch);
                (AcceptedEpoch, CurrentEpoch) = (command.AcceptedEpoch, command.CurrentEpoch);
                onCompleted(peer => peer.EpochsSaved(command.AcceptedEpoch, command.CurrentEpoch), null);
                break;
            case DiskCommandKind.Truncate:
                int index = command.Zxid == Zxid.Zero ? -1 : IndexOf(command.Zxid);
                if (index + 1 < Fence || (index < 0 && command.Zxid != Zxid.Zero))
                {
                    onCompleted(peer => peer.TruncationFailed(), null);
                    break;
                }

                Log.RemoveRange(index + 1, Log.Count - index - 1);
                onCompleted(peer => peer.Truncated(command.Zxid), treeCount > Log.Count ? Log : null);
                break;
            default:
                Log = work.Image!;
                Fence = Log.Count;
                onCompleted(peer => peer.SnapshotInstalled(command.Zxid), Log);
                break;
        }
    }

    /// <summary>Simulates a power loss. Only a random prefix of the queued entries survives.</summary>
    public void Crash(Random random)
    {
        while (_queue.TryDequeue(out Work work) && work.Entries is { } entries)
        {
            int survivors = random.Next(entries.Count + 1);
            Append(entries.GetRange(0, survivors));
            if (survivors < entries.Count)
                break;
        }

        _queue.Clear();
    }

    /// <summary>Completes <paramref name="done"/> more operations without notifying the core, and then simulates a power loss.</summary>
    public void Crash(int done)
    {
        for (; done > 0; done--)
            Complete(0, static (_, _) => { });
        _queue.Clear();
    }

    private void Append(List<Entry> entries)
    {
        foreach (Entry entry in entries)
        {
            Assert.True(Coordination.Server.Consensus.History.IsSuccessor(Last, entry.Zxid), $"{entry.Zxid} follows {Last} on disk");
            Log.Add(entry);
        }
    }

    private void SubmitEntries(LogBatch batch, ref int taken, int upTo)
    {
        if (taken == upTo)
            return;

        List<Entry> entries = [];
        for (; taken < upTo; taken++)
        {
            var entry = Entry.Read(batch[taken]);
            Assert.Equal(batch.Entries[taken].Zxid, entry.Zxid);
            entries.Add(entry);
        }

        _queue.Enqueue(new Work(default, entries, null));
    }

    private readonly record struct Work(DiskCommand Command, List<Entry>? Entries, List<Entry>? Image);
}
