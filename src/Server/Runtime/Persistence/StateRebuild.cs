using System.Diagnostics;
using Coordination.Protocol;
using Coordination.Server.Replication;
using Coordination.Server.Storage;
using Coordination.Server.Threading;
using Coordination.Server.Tree;

namespace Coordination.Server.Runtime.Persistence;

/// <summary>
/// Loads a snapshot and replays the log after it. For a large file, a second thread reads, verifies and decodes in advance, but only the
/// calling thread changes the state, in file order.
/// </summary>
internal static class StateRebuild
{
    // Below these sizes, a second thread costs more than it saves.
    private const long LargeSnapshotBytes = 1 << 20;
    private const long LargeLogRecords = 4096;

    /// <summary>Rebuilds the state from the snapshot and the log, and reports how long loading the snapshot took.</summary>
    /// <exception cref="StorageException">A file has valid checksums but cannot be parsed.</exception>
    public static RecoveredState Run(StorageRecovery found, out TimeSpan snapshotLoad) =>
        Run(found, found.Snapshot is { Length: >= LargeSnapshotBytes }, found.Records >= LargeLogRecords, out snapshotLoad);

    /// <summary>Rebuilds the state. <paramref name="seen"/> gets each entry before it is applied, possibly on another thread.</summary>
    public static RecoveredState Run(StorageRecovery found, LogEntryHandler seen, out TimeSpan snapshotLoad) =>
        Run(found, found.Snapshot is { Length: >= LargeSnapshotBytes }, found.Records >= LargeLogRecords, out snapshotLoad, seen);

    /// <summary>Rebuilds the state, letting the caller choose whether a second thread reads the snapshot and the log.</summary>
    public static RecoveredState Run(
        StorageRecovery found, bool loadAhead, bool replayAhead, out TimeSpan snapshotLoad, LogEntryHandler? seen = null)
    {
        long start = Stopwatch.GetTimestamp();
        RecoveredState state = Load(found, loadAhead);
        snapshotLoad = Stopwatch.GetElapsedTime(start);
        if (replayAhead)
            ReplayAhead(found, state, seen);
        else
            found.Replay((zxid, entry) =>
            {
                seen?.Invoke(zxid, entry);
                state.Replay(entry);
            });
        return state;
    }

    /// <summary>Reads a whole snapshot into a tree.</summary>
    /// <param name="ahead">Whether a second thread reads the file.</param>
    /// <param name="records">How many transactions follow in the log.</param>
    /// <exception cref="CorruptSnapshotException">The content is not a valid tree, or is older than the zxid in the file name.</exception>
    public static (LoadedTree Loaded, SnapshotTrailer Trailer) ReadSnapshot(
        SnapshotFileReader reader, SnapshotFile file, bool ahead = false, long records = 0)
    {
        try
        {
            LoadedTree loaded = ahead ? LoadAhead(reader, records) : TreeSnapshotLoader.Load(reader);
            SnapshotTrailer trailer = reader.Complete();

            // A fuzzy snapshot can be newer than the zxid in its name, but never older. An older one must have been renamed.
            if (trailer.HasDigest && trailer.DigestZxid < file.Last)
            {
                throw new CorruptSnapshotException(
                    file.Path, reader.Offset, $"it contains the state at {trailer.DigestZxid}, but its name says {file.Last}");
            }

            return (loaded, trailer);
        }
        catch (JuteFormatException error)
        {
            throw new CorruptSnapshotException(file.Path, reader.Offset, error.Message);
        }
    }

    /// <summary>Loads the newest snapshot that can be parsed. Afterwards, <paramref name="found"/> describes the log after it.</summary>
    private static RecoveredState Load(StorageRecovery found, bool ahead)
    {
        while (found.Snapshot is { } file)
        {
            try
            {
                return Load(found, file, ahead);
            }
            catch (CorruptSnapshotException error)
            {
                found.SkipSnapshot(error);
            }
        }

        return new RecoveredState();
    }

    private static RecoveredState Load(StorageRecovery found, SnapshotFile file, bool ahead)
    {
        using SnapshotFileReader reader = found.OpenSnapshot();
        (LoadedTree loaded, SnapshotTrailer trailer) = ReadSnapshot(reader, file, ahead, found.Records);
        if (!trailer.HasDigest)
            SnapshotName.Require(found, loaded.Tree.HighestZxid());
        return new RecoveredState(loaded.Tree, loaded.Sessions, file.Last)
        {
            Reach = trailer.HasDigest ? trailer.DigestZxid : Zxid.Zero,

            // Compare digests only at the snapshot's own zxid, because a fuzzy snapshot's digest describes a later tree.
            MismatchSince = trailer.HasDigest && trailer.DigestZxid == file.Last && (ulong)trailer.Digest != loaded.Tree.Digest
                ? file.Last
                : null,
        };
    }

    private static LoadedTree LoadAhead(SnapshotFileReader reader, long records)
    {
        SnapshotDecoder decoder = new(reader);
        TreeSnapshotLoader loader = new(decoder, records);
        using ReadAhead<SnapshotPart> parts = new(static () => new SnapshotPart(), ahead =>
        {
            bool more;
            do
            {
                SnapshotPart part = ahead.Rent();
                more = decoder.ReadZnodes(part);
                ahead.Publish(part);
            }
            while (more);
        });
        while (parts.Take() is { } part)
        {
            loader.Place(part);
            part.Clear();
        }

        return loader.Finish();
    }

    private static void ReplayAhead(StorageRecovery found, RecoveredState state, LogEntryHandler? seen)
    {
        using ReadAhead<TransactionPart> parts = new(static () => new TransactionPart(), ahead =>
        {
            TransactionPart part = ahead.Rent();
            found.Replay((zxid, entry) =>
            {
                seen?.Invoke(zxid, entry);
                if (part.IsFull)
                {
                    ahead.Publish(part);
                    part = ahead.Rent();
                }

                part.Add(entry);
            });
            ahead.Publish(part);
        });
        while (parts.Take() is { } part)
        {
            state.Replay(part.Transactions);
            part.Clear();
        }
    }
}
