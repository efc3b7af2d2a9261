using System.Globalization;
using Coordination.Protocol;

namespace Coordination.Server.Storage;

/// <summary>
/// Builds and parses the file names in a data directory. Apache splits a name at its dots, reads the kind and a hexadecimal zxid, and
/// ignores the rest. It would take <c>snapshot.12.tmp</c> for a snapshot, so unfinished files use the prefix <c>tmp-</c> instead.
/// </summary>
internal static class DataFileName
{
    /// <summary>The subdirectory for logs and snapshots, named after the Apache format version.</summary>
    public const string FormatDirectory = "version-2";

    public const string UnfinishedPrefix = "tmp-";

    private const string InstallingPrefix = "install-";
    private const string LogPrefix = "log";
    private const string SnapshotPrefix = "snapshot";

    /// <summary>The name of the log whose first record is <paramref name="first"/>.</summary>
    public static string Log(Zxid first) => $"{LogPrefix}.{first.Value:x}";

    /// <summary>The name of the snapshot of the state after <paramref name="last"/>.</summary>
    public static string Snapshot(Zxid last) => $"{SnapshotPrefix}.{last.Value:x}";

    /// <summary>The temporary name of a snapshot received from the leader, used until the old snapshots and logs are deleted.</summary>
    public static string Installing(Zxid last) => InstallingPrefix + Snapshot(last);

    /// <summary>Parses a name that <c>Installing</c> returned.</summary>
    public static bool TryParseInstalling(string name, out Zxid last)
    {
        last = Zxid.Zero;
        return name.StartsWith(InstallingPrefix, StringComparison.Ordinal)
            && TryParseSnapshot(name[InstallingPrefix.Length..], out last, out string suffix) && suffix.Length == 0;
    }

    /// <summary>The temporary name of a file while it is being written.</summary>
    public static string Unfinished(string name) => UnfinishedPrefix + name;

    public static bool IsUnfinished(string name) =>
        name.StartsWith(UnfinishedPrefix + LogPrefix + ".", StringComparison.Ordinal)
        || name.StartsWith(UnfinishedPrefix + SnapshotPrefix + ".", StringComparison.Ordinal);

    /// <summary>Whether Apache's directory check, which compares only the prefix, would treat the file as a log.</summary>
    public static bool LooksLikeLog(string name) => name.StartsWith(LogPrefix + ".", StringComparison.Ordinal);

    /// <summary>Whether Apache's directory check would treat the file as a snapshot.</summary>
    public static bool LooksLikeSnapshot(string name) => name.StartsWith(SnapshotPrefix + ".", StringComparison.Ordinal);

    /// <summary>Parses the first zxid from the name of a log. The name must have no suffix.</summary>
    public static bool TryParseLog(string name, out Zxid first) =>
        TryParse(name, LogPrefix, out first, out string suffix) && suffix.Length == 0;

    /// <summary>Parses the zxid and the compression suffix ("", "gz" or "snappy") from the name of a snapshot.</summary>
    public static bool TryParseSnapshot(string name, out Zxid last, out string suffix) =>
        TryParse(name, SnapshotPrefix, out last, out suffix) && suffix is "" or "gz" or "snappy";

    private static bool TryParse(string name, string prefix, out Zxid zxid, out string suffix)
    {
        zxid = Zxid.Zero;
        suffix = "";
        string[] parts = name.Split('.');
        if (parts.Length is < 2 or > 3 || parts[0] != prefix)
            return false;
        if (!long.TryParse(parts[1], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out long value) || value < 0)
            return false;

        zxid = new Zxid(value);
        suffix = parts.Length == 3 ? parts[2] : "";
        return parts.Length == 2 || suffix.Length > 0;
    }
}
