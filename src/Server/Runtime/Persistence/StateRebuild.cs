using System.Diagnostics;
using Coordination.Protocol;
using Coordination.Server.Replication;
using Coordination.Server.Storage;
using Coordination.Server.Threading;
using Coordination.Server.Tree;

namespace Coordination.Server.Runtime.Persistence;

/// <summary>
/// Loads a snapshot and replays the log after it. For a large file, a second thread reads, checks and decodes ahead. Only one thread
/// changes the state, in the order of the files.
/// </summary>
internal static class StateRebuild
{
    // Below these sizes, a second thread costs more than it saves.
    private const long LargeSnapshotBytes = 1 << 20;
    private const long LargeLogRecords = 4096;

    /// <summary>Loads and replays, and reports how long loading the snapshot took.</summary>
    /// <exception cref="StorageException">A file has valid checksums but cannot be parsed.</exception>
    public static RecoveredState Run(StorageRecovery found, out TimeSpan snapshotLoad) =>
        Run(found, found.Snapshot is { Length: >= LargeSnapshotBytes }, found.Records >= LargeLogRecords, out snapshotLoad);

    /// <summary>Also passes each log entry to <paramref name="seen"/>, in order and before it is applied, possibly on another thread.</summary>
    public static RecoveredState Run(StorageRecovery found, LogEntryHandler seen, out TimeSpan snapshotLoad) =>
        Run(found, found.Snapshot is { Length: >= LargeSnapshotBytes }, found.Records >= LargeLogRecords, out snapshotLoad, seen);

    /// <summary>Lets the caller choose whether a second thread reads the snapshot and the log.</summary>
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
    /// <param name="reader">Positioned at the beginning of the body.</param>
    /// <param name="ahead">Whether a second thread reads the file.</param>
    /// <param name="records">How many transactions follow in the log.</param>
    /// <exception cref="CorruptSnapshotException">The content is not a tree, or not the one that the file's name says.</exception>
    public static (LoadedTree Loaded, SnapshotTrailer Trailer) ReadSnapshot(
        SnapshotFileReader reader, SnapshotFile file, bool ahead = false, long records = 0)
    {
        try
        {
            LoadedTree loaded = ahead ? LoadAhead(reader, records) : TreeSnapshotLoader.Load(reader);
            SnapshotTrailer trailer = reader.Complete();

            // A fuzzy snapshot can contain effects of later transactions. One that contains less than its name says was renamed.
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

            // The digest of a fuzzy snapshot describes a later tree.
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
            foreach (ref readonly Operations.Transaction transaction in part.Transactions)
                state.Replay(transaction);
            part.Clear();
        }
    }
}
