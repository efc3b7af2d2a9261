using Coordination.Protocol;
using Coordination.Server.Consensus;

namespace Coordination.Server.Storage;

internal enum DiskCompletionKind
{
    /// <summary>Every entry up to a zxid is durable.</summary>
    Persisted,

    /// <summary>Both epochs are durable.</summary>
    EpochsSaved,

    /// <summary>The log now ends at a zxid. If the tree is ahead of it, rebuild it from <see cref="DiskCompletion.Found"/>.</summary>
    Truncated,

    /// <summary>The log cannot be truncated at the requested zxid. Nothing was changed.</summary>
    TruncationFailed,

    /// <summary>The received snapshot has replaced the logs and snapshots, and must now replace the tree.</summary>
    SnapshotInstalled,

    /// <summary>The log has grown enough for another snapshot. The consensus core is not notified of this.</summary>
    SnapshotDue,
}

/// <summary>A completed disk operation. Completions must be reported to the consensus core in order.</summary>
/// <param name="Zxid">The last transaction that the operation covers.</param>
/// <param name="AcceptedEpoch">The accepted epoch that was saved.</param>
/// <param name="CurrentEpoch">The current epoch that was saved.</param>
/// <param name="Found">The state that recovery finds after a truncation.</param>
/// <param name="Installed">The snapshot that was installed.</param>
internal readonly record struct DiskCompletion(
    DiskCompletionKind Kind, Zxid Zxid = default, int AcceptedEpoch = 0, int CurrentEpoch = 0, StorageRecovery? Found = null,
    IReceivedSnapshot? Installed = null)
{
    /// <summary>
    /// Notifies the consensus core. The caller must first replace the tree after an installation, or after a truncation to a point before
    /// the tree's last transaction.
    /// </summary>
    public void Report(ZabPeer peer)
    {
        switch (Kind)
        {
            case DiskCompletionKind.Persisted:
                peer.Persisted(Zxid);
                break;
            case DiskCompletionKind.EpochsSaved:
                peer.EpochsSaved(AcceptedEpoch, CurrentEpoch);
                break;
            case DiskCompletionKind.Truncated:
                peer.Truncated(Zxid);
                break;
            case DiskCompletionKind.TruncationFailed:
                peer.TruncationFailed();
                break;
            case DiskCompletionKind.SnapshotInstalled:
                peer.SnapshotInstalled(Zxid);
                break;
            default:
                break;
        }
    }
}

/// <summary>
/// Executes a member's disk commands in order, on the calling thread. A failure is fatal: the caller must stop and execute no further
/// commands.
/// </summary>
internal sealed class DiskCommandExecutor(StorageEngine storage, EpochFiles epochs)
{
    /// <summary>Appends the entries, executes the commands between them, and adds the results to <c>completions</c>.</summary>
    /// <exception cref="StorageException">Fatal.</exception>
    public void Execute(DiskWork work, List<DiskCompletion> completions)
    {
        int done = 0;
        foreach ((DiskCommand command, IReceivedSnapshot? snapshot) in work.Commands)
        {
            Append(work, done, command.AfterEntries, completions);
            done = command.AfterEntries;

            // Configuration commands are not executed here, because their files are outside the log and snapshot directories.
            if (command.Kind == DiskCommandKind.Suspect)
                storage.MarkUnusable(command.Reason!);
            else if (command.IsAnswered)
                completions.Add(Execute(command, snapshot));
        }

        Append(work, done, work.Count, completions);
    }

    private void Append(DiskWork work, int from, int to, List<DiskCompletion> completions)
    {
        if (from == to)
            return;

        LogBatch batch = work.Part(from, to);
        Zxid last = batch.Entries[^1].Zxid;
        epochs.Announce(last.Epoch);
        storage.AppendAndFlush(batch);
        completions.Add(new DiskCompletion(DiskCompletionKind.Persisted, last));
        if (!storage.IsSnapshotDue)
            return;

        storage.Roll();
        completions.Add(new DiskCompletion(DiskCompletionKind.SnapshotDue));
    }

    private DiskCompletion Execute(in DiskCommand command, IReceivedSnapshot? snapshot) => command.Kind switch
    {
        DiskCommandKind.SaveEpochs => SaveEpochs(command),
        DiskCommandKind.Truncate => Truncate(command.Zxid),
        DiskCommandKind.InstallSnapshot => Install(command, snapshot!),
        _ => throw new InvalidOperationException($"Unknown disk command {command.Kind}."),
    };

    private DiskCompletion SaveEpochs(in DiskCommand command)
    {
        epochs.Save(command.AcceptedEpoch, command.CurrentEpoch);
        return new DiskCompletion(DiskCompletionKind.EpochsSaved, default, command.AcceptedEpoch, command.CurrentEpoch);
    }

    private DiskCompletion Truncate(Zxid last) => storage.Truncate(last) is { } found
        ? new DiskCompletion(DiskCompletionKind.Truncated, last, Found: found)
        : new DiskCompletion(DiskCompletionKind.TruncationFailed, last);

    private DiskCompletion Install(in DiskCommand command, IReceivedSnapshot snapshot)
    {
        if (command.Entries is { } entries)
        {
            for (int i = 0; i < entries.Entries.Count; i++)
                snapshot.Apply(entries[i]);
        }

        epochs.Announce(command.Zxid.Epoch);
        storage.Install(command.Zxid, snapshot);
        return new DiskCompletion(DiskCompletionKind.SnapshotInstalled, command.Zxid, Installed: snapshot);
    }
}
