using Coordination.Protocol;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Backup;
using Coordination.Server.Storage;
using Coordination.Server.Tree;

namespace Coordination.Cli.Backups;

/// <summary>Describes a verified backup without its tree, so that comparing two backups loads only one tree at a time.</summary>
/// <param name="Ensemble">The ensemble's unique ID. It is empty for a standalone server and for Apache ZooKeeper.</param>
/// <param name="Since">The creation time of the oldest top-level znode. It distinguishes ensembles that have no ID.</param>
internal sealed record BackupSummary(Zxid Zxid, int Znodes, Guid Ensemble, long Since)
{
    public static BackupSummary Read(string path)
    {
        RecoveredState state = BackupFile.Load(PhysicalDisk.Instance, path).State;
        Guid ensemble = EnsembleIdentity.Read(state.Tree, state.LastZxid).Id;
        return new BackupSummary(state.LastZxid, state.Tree.Count, ensemble, ensemble == Guid.Empty ? OldestCreation(state.Tree) : 0);
    }

    /// <summary>Returns why this backup must not overwrite a file, or null if the file is an earlier backup of the same data.</summary>
    public string? ReasonToKeep(string path)
    {
        BackupSummary old;
        try
        {
            old = Read(path);
        }
        catch (Exception e) when (e is BackupException or StorageException)
        {
            return "could not be verified as a backup";
        }

        if (old.Ensemble != Ensemble || old.Since != Since)
            return $"has {Formats.Count(old.Znodes, "znode")} and appears to come from a different ensemble";
        return old.Zxid > Zxid ? $"has the later zxid {old.Zxid}" : null;
    }

    private static long OldestCreation(DataTree tree)
    {
        long oldest = long.MaxValue;
        for (Znode? next = tree.Find("/")?.FirstChild; next is { } child; next = child.NextSibling)
        {
            // /zookeeper has no creation time.
            if (child.Stat.Ctime > 0 && !ZnodeOwner.IsSession(child.Stat.EphemeralOwner))
                oldest = Math.Min(oldest, child.Stat.Ctime);
        }

        return oldest;
    }
}
