using System.Buffers.Binary;
using System.IO.Hashing;
using Coordination.Server.Storage;
using Coordination.Simulation.Ensemble;

namespace Coordination.Simulation.Disk;

/// <summary>Flips single bits in the files of a server whose machine is off.</summary>
internal static class BitRot
{
    private const int TailBytes = 150;

    // The offset of the timestamp's last byte in a transaction header. The timestamp follows the session id, the xid and the zxid.
    private const int TimeByte = 8 + 4 + 8 + 7;

    /// <summary>Flips a bit in a random snapshot or log file, with a bias toward the last records of the newest log.</summary>
    public static void FlipAny(SimulatedServer server, RandomSource random)
    {
        string[] logs = Files(server, SimulatedServer.LogFiles);
        string[] all = [.. logs, .. Files(server, SimulatedServer.SnapshotFiles)];
        if (all.Length == 0)
            return;

        string path = logs.Length > 0 && random.NextBool(600) ? logs[^1] : random.Of<string>(all);
        int length = server.Disk.Get(path).AsSpan().TrimEnd((byte)0).Length;
        if (length > 0)
            Flip(server, path, length - 1 - random.Below(random.NextBool(200) ? Math.Min(length, TailBytes) : length), random.Below(8));
    }

    /// <summary>Flips a bit in the first transaction of the newest log.</summary>
    public static void FlipFirstRecord(SimulatedServer server) =>
        Flip(server, Files(server, SimulatedServer.LogFiles)[^1], FileHeader.Length + LogRecord.PrefixLength, bit: 0);

    /// <summary>
    /// Changes the first transaction's timestamp and recomputes its checksum, so that only the tree digest reveals the change.
    /// </summary>
    public static void ChangeFirstRecord(SimulatedServer server)
    {
        string path = Files(server, SimulatedServer.LogFiles)[0];
        Flip(server, path, FileHeader.Length + LogRecord.PrefixLength + TimeByte, bit: 0);
        byte[] content = server.Disk.Get(path);
        Span<byte> record = content.AsSpan(FileHeader.Length);
        BinaryPrimitives.WriteInt64BigEndian(
            record, Adler32.HashToUInt32(record.Slice(LogRecord.PrefixLength, LogRecord.ReadPrefix(record).Length)));
        server.Disk.Put(path, content);
    }

    private static void Flip(SimulatedServer server, string path, int offset, int bit)
    {
        byte[] content = server.Disk.Get(path);
        content[offset] ^= (byte)(1 << bit);
        server.Disk.Put(path, content);
        server.Condition.IsDamaged = true;
        server.Cluster.Trace.Add(server.Cluster.Now, server.Sid, "has a flipped bit", offset, bit, path);
        server.Cluster.Probes.Hit(path.StartsWith(SimulatedServer.LogFiles, StringComparison.Ordinal) ? "log-damaged" : "snapshot-damaged");
    }

    /// <summary>The snapshots or logs of a directory, oldest first.</summary>
    private static string[] Files(SimulatedServer server, string directory) =>
    [
        .. server.Disk.List(directory).Select(static entry => entry.Name)
            .Where(static name => DataFileName.LooksLikeLog(name) || DataFileName.LooksLikeSnapshot(name))
            .OrderBy(static name => name.Length).ThenBy(static name => name, StringComparer.Ordinal)
            .Select(name => $"{directory}/{name}"),
    ];
}
