using System.Buffers.Binary;
using System.IO.Hashing;
using System.Text;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Peers;
using Coordination.Server.Storage;
using Coordination.Server.Tests.Storage;
using Coordination.Testing;

namespace Coordination.Server.Tests.Hosting.Isolation;

/// <summary>Reads and damages the files of a stopped member, and performs the operator's steps on them.</summary>
internal sealed class MemberFiles(MemberProcess member)
{
    public bool NeedsResync => File.Exists(Path.Combine(Options.SnapshotFiles, "needsResync"));

    public string AcceptDataLossFile => Path.Combine(member.DataDirectory, "accept-data-loss");

    public string Quarantine => Path.Combine(member.DataDirectory, "quarantine");

    public int AcceptedEpoch => int.Parse(File.ReadAllText(Path.Combine(Options.SnapshotFiles, "acceptedEpoch")), provider: null);

    private StorageOptions Options => new() { DataDirectory = member.DataDirectory, DataLogDirectory = member.LogDirectory };

    private string[] Logs => Directory.GetFiles(Options.LogFiles, "log.*");

    private string[] Snapshots => Directory.GetFiles(Options.SnapshotFiles, "snapshot.*");

    /// <summary>The content of each log and snapshot, by path.</summary>
    public Dictionary<string, byte[]> History() =>
        Logs.Concat(Snapshots).ToDictionary(static path => path, File.ReadAllBytes, StringComparer.Ordinal);

    public static void AssertInPlace(Dictionary<string, byte[]> history)
    {
        Assert.NotEmpty(history);
        foreach ((string path, byte[] content) in history)
            Assert.True(HasContent(path, content), $"{path} was deleted or changed.");
    }

    /// <summary>Checks that each file has an identical copy in a quarantine folder on the same disk.</summary>
    public static void AssertQuarantined(Dictionary<string, byte[]> history)
    {
        Assert.NotEmpty(history);
        foreach ((string path, byte[] content) in history)
        {
            string quarantine = Path.GetFullPath(Path.Combine(path, "../../quarantine"));
            Assert.True(
                Directory.Exists(quarantine) && Directory.GetDirectories(quarantine)
                    .Any(folder => HasContent(Path.Combine(folder, DataFileName.FormatDirectory, Path.GetFileName(path)), content)),
                $"{quarantine} has no copy of {path}.");
        }
    }

    public void AcceptDataLoss() => File.WriteAllBytes(AcceptDataLossFile, []);

    public void Erase() => Directory.Delete(Options.SnapshotFiles, recursive: true);

    /// <summary>Lets an empty member vote without waiting for the other voters, at its next start.</summary>
    public void Initialize() => File.WriteAllBytes(Path.Combine(member.DataDirectory, "initialize"), []);

    /// <summary>Sets the epoch of an empty member, as if it had taken part in many elections.</summary>
    public void SetEpoch(int epoch)
    {
        Directory.CreateDirectory(Options.SnapshotFiles);
        foreach (string name in (string[])["acceptedEpoch", "currentEpoch"])
            File.WriteAllText(Path.Combine(Options.SnapshotFiles, name), $"{epoch}");
    }

    /// <summary>Flips one bit in the log record that created a znode.</summary>
    public void FlipBitInLog(string znode)
    {
        (string path, byte[] bytes, _, int value) = FindRecord(znode);
        bytes[value] ^= 1;
        File.WriteAllBytes(path, bytes);
    }

    public void FlipBitInEverySnapshot()
    {
        foreach (string path in Snapshots)
        {
            byte[] bytes = File.ReadAllBytes(path);
            bytes[bytes.Length / 2] ^= 1;
            File.WriteAllBytes(path, bytes);
        }
    }

    /// <summary>Truncates the log just before the record that created a znode, leaving a valid but shorter log.</summary>
    public void TruncateLog(string znode)
    {
        (string path, byte[] bytes, int record, _) = FindRecord(znode);
        File.WriteAllBytes(path, bytes[..record]);
    }

    /// <summary>Changes the data of a znode and recomputes the checksums, so that only the tree's digest shows the change.</summary>
    public void ChangeValue(string znode, bool inSnapshot)
    {
        if (inSnapshot)
        {
            string text = IsolationRun.ValueOf(znode);
            SealedSnapshot.Replace(WriteSnapshotAfter(znode), text, $"V{text[1..]}");
            return;
        }

        (string path, byte[] bytes, int record, int value) = FindRecord(znode);
        bytes[value] = (byte)'V';
        int length = LogRecord.ReadPrefix(bytes.AsSpan(record)).Length;
        BinaryPrimitives.WriteInt64BigEndian(
            bytes.AsSpan(record), Adler32.HashToUInt32(bytes.AsSpan(record + LogRecord.PrefixLength, length)));
        File.WriteAllBytes(path, bytes);
    }

    /// <summary>
    /// Writes the snapshot that the member would have taken just after creating a znode, and returns the snapshot's path.
    /// </summary>
    public string WriteSnapshotAfter(string znode)
    {
        SnapshotStore snapshots = new(PhysicalDisk.Instance, Options.SnapshotFiles, Options.MaxEntryLength);
        var found = StorageRecovery.Examine(PhysicalDisk.Instance, Options, snapshots, []);
        using SnapshotFileReader reader = found.OpenSnapshot();
        var state = RecoveredState.Load(reader, found.Snapshot!.Value.Last);
        byte[] value = Encoding.ASCII.GetBytes(IsolationRun.ValueOf(znode));
        bool isCreated = false;
        found.Replay((_, entry) =>
        {
            if (!isCreated)
                state.Replay(entry);
            isCreated |= entry.IndexOf(value) >= 0;
        });
        Assert.True(isCreated, $"No log of server.{member.Id} creates {znode}.");
        using SnapshotFileWriter file = snapshots.Begin(state.LastZxid);
        new ReceivedState(state).WriteTo(file);
        return Path.Combine(Options.SnapshotFiles, DataFileName.Snapshot(state.LastZxid));
    }

    /// <summary>The last zxid on disk, in the format that log messages use.</summary>
    public string LastZxid()
    {
        SnapshotStore snapshots = new(PhysicalDisk.Instance, Options.SnapshotFiles, Options.MaxEntryLength);
        return StorageRecovery.Examine(PhysicalDisk.Instance, Options, snapshots, []).Last.ToString();
    }

    private static bool HasContent(string path, byte[] content) =>
        File.Exists(path) && File.ReadAllBytes(path).AsSpan().SequenceEqual(content);

    private (string Path, byte[] Bytes, int Record, int Value) FindRecord(string znode)
    {
        byte[] wanted = Encoding.ASCII.GetBytes(IsolationRun.ValueOf(znode));
        foreach (string path in Logs)
        {
            byte[] bytes = File.ReadAllBytes(path);
            int value = bytes.AsSpan().IndexOf(wanted);
            if (value < 0)
                continue;

            int record = 0;
            new LogReader(PhysicalDisk.Instance, Options.LogFiles, Options.MaxEntryLength)
                .ReadFile(path, (offset, _) => record = offset < value ? (int)offset : record);
            return (path, bytes, record, value);
        }

        throw new InvalidOperationException($"No log of server.{member.Id} creates {znode}.");
    }
}
