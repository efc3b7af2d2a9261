using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes.Doctor;
using Coordination.Server.Operations;

namespace Coordination.Cli.Applications;

/// <summary>One limit of a quota, with the usage that counts toward it. A missing limit or an unknown usage is null.</summary>
internal readonly record struct QuotaLimit(long? Used, long? Limit, bool IsHard)
{
    /// <summary>Uses the hard limit if one is set, and otherwise the soft limit, as the servers do.</summary>
    public static QuotaLimit Of(long? used, long soft, long? hard) =>
        new(used >= 0 ? used : null, hard >= 0 ? hard : soft >= 0 ? soft : null, hard >= 0);
}

/// <summary>The quota of one subtree. Its path is the full server path, not relative to a chroot.</summary>
internal sealed record StoredQuota(ZnodePath Path, QuotaText Limits, int Version, QuotaText? Usage)
{
    public QuotaLimit Znodes => QuotaLimit.Of(Usage?.Count, Limits.Count, Limits.CountHardLimit);

    public QuotaLimit Bytes => QuotaLimit.Of(Usage?.Bytes, Limits.Bytes, Limits.ByteHardLimit);

    public bool IsHard => Znodes.IsHard || Bytes.IsHard;

    /// <summary>Whether <c>app add</c> chose the limits, rather than the administrator.</summary>
    public bool IsDefault => DefaultQuota.Matches(Limits);

    /// <summary>Whether this quota is set on the path itself, on an ancestor or on a descendant.</summary>
    public bool Overlaps(ZnodePath path) => path.IsAtOrBelow(Path) || Path.IsAtOrBelow(path);
}

/// <summary>Reads and writes quotas in the layout of Apache's <c>zkCli.sh</c>. The client must not have a chroot.</summary>
internal sealed class QuotaStore(ICoordinationClient client)
{
    public const string LimitsName = "zookeeper_limits";
    public const string UsageName = "zookeeper_stats";

    public static readonly ZnodePath Root = new("/zookeeper/quota");

    public static void RequireUnreserved(ZnodePath path)
    {
        if (Array.Find(path.Value.Split('/'), static name => name is LimitsName or UsageName) is { } reserved)
            throw CliException.Usage($"{path} cannot have a quota, because the name {reserved} is reserved.");
    }

    /// <summary>The servers that are known to run without <c>enforceQuota</c>, or null if there are none.</summary>
    public static string? NotEnforcing(EnsembleStatus status) =>
        status.Servers.Where(static server => ServerReport.Setting(server, "enforceQuota") == false).ToArray() is [_, ..] servers
            ? string.Join(", ", servers.Select(static server => server.Address))
            : null;

    public async Task<List<StoredQuota>> ReadAsync(CancellationToken cancellationToken)
    {
        await client.SyncAsync(Root, cancellationToken);
        Dictionary<ZnodePath, WalkedZnode> all = [];
        await foreach (WalkedZnode znode in SubtreeWalker.WalkAsync(client, Root, new() { ReadData = true }, cancellationToken))
            all.Add(znode.Path, znode);

        return
        [
            .. all.Values.Where(static znode => znode is { Depth: > 1, Path.Name: LimitsName })
                .Select(limits => new StoredQuota(
                    new(limits.Path.Parent.Value[Root.Value.Length..]), QuotaText.Read(limits.Data.Span), limits.Stat.Version,
                    all.GetValueOrDefault(limits.Path.Parent / UsageName) is { } usage ? QuotaText.Read(usage.Data.Span) : null))
                .OrderBy(static quota => quota.Path, SubtreeWalker.TreeOrder),
        ];
    }

    /// <summary>Returns the path's own quota, and the default quotas that must yield to it. Throws if the path cannot have a quota.</summary>
    public async Task<List<StoredQuota>> FindForChangeAsync(ZnodePath path, CancellationToken cancellationToken)
    {
        RequireUnreserved(path);
        List<StoredQuota> overlapping = (await ReadAsync(cancellationToken)).FindAll(quota => quota.Overlaps(path));
        if (!overlapping.Exists(quota => quota.Path == path) && overlapping.Find(static quota => !quota.IsDefault) is { } other)
            throw new CliException(ExitCodes.Conflict, $"{other.Path} already has a quota, and quotas cannot be nested. Remove that one first.");
        return overlapping.FindAll(quota => quota.Path == path || quota.IsDefault);
    }

    /// <summary>Sets the limits that are not null, and returns the default quotas that this has replaced.</summary>
    public async Task<List<StoredQuota>> SetAsync(ZnodePath path, long? count, long? bytes, bool isSoft, CancellationToken cancellationToken)
    {
        List<StoredQuota> affected = await FindForChangeAsync(path, cancellationToken);
        StoredQuota? existing = affected.Find(quota => quota.Path == path);
        QuotaText limits = existing is { IsDefault: false } ? existing.Limits : new();
        if (count is not null)
            (limits.Count, limits.CountHardLimit) = (isSoft ? count.Value : -1, isSoft ? null : count);
        if (bytes is not null)
            (limits.Bytes, limits.ByteHardLimit) = (isSoft ? bytes.Value : -1, isSoft ? null : bytes);
        await WriteAsync(path, limits, existing, affected.FindAll(quota => quota.Path != path), cancellationToken);
        return affected.FindAll(static quota => quota.IsDefault);
    }

    /// <summary>Creates or changes a quota in one transaction. New znodes get the ACL of their nearest existing ancestor.</summary>
    /// <param name="replaced">The quotas of other paths to delete in the same transaction.</param>
    public async Task WriteAsync(
        ZnodePath path, QuotaText limits, StoredQuota? existing, IEnumerable<StoredQuota> replaced, CancellationToken cancellationToken)
    {
        ZnodePath folder = FolderOf(path);
        IZnodeTransaction change = client.BeginTransaction();
        foreach (StoredQuota quota in replaced)
            Delete(change, quota);
        if (existing is not null)
            change.Set(folder / LimitsName, limits.ToBytes(), existing.Version);
        if (existing?.Usage is null)
        {
            Stack<ZnodePath> missing = [];
            ZnodePath nearest = folder;
            for (; await client.ExistsAsync(nearest, cancellationToken) is null; nearest = nearest.Parent)
                missing.Push(nearest);

            CreateOptions options = new() { Acl = await ReadAclAsync(nearest, cancellationToken) };
            foreach (ZnodePath parent in missing)
                change.Create(parent, default, options);
            if (existing is null)
                change.Create(folder / LimitsName, limits.ToBytes(), options);

            // The server measures the subtree only when the usage znode is created, so recreate any left over from an earlier quota.
            if (await client.ExistsAsync(folder / UsageName, cancellationToken) is not null)
                change.Delete(folder / UsageName);
            change.Create(folder / UsageName, "count=0,bytes=0"u8.ToArray(), options);
        }

        await CommitAsync(change, cancellationToken);
    }

    /// <summary>Deletes a quota's znodes, and then any of their parents that have become empty.</summary>
    public async Task DeleteAsync(StoredQuota quota, CancellationToken cancellationToken)
    {
        ZnodePath folder = FolderOf(quota.Path);
        IZnodeTransaction change = client.BeginTransaction();
        Delete(change, quota);
        await CommitAsync(change, cancellationToken);
        try
        {
            for (; folder != Root; folder = folder.Parent)
                await client.DeleteAsync(folder, cancellationToken: cancellationToken);
        }
        catch (CoordinationException e) when (e.Code is ErrorCode.NotEmpty or ErrorCode.NoAuth)
        {
            // The parent contains another quota, or this client may not delete it. An empty parent is harmless.
        }
    }

    private static void Delete(IZnodeTransaction change, StoredQuota quota)
    {
        change.Delete(FolderOf(quota.Path) / LimitsName, quota.Version);
        if (quota.Usage is not null)
            change.Delete(FolderOf(quota.Path) / UsageName);
    }

    private static ZnodePath FolderOf(ZnodePath path) => new(Root.Value + path.Value);

    private static async Task CommitAsync(IZnodeTransaction change, CancellationToken cancellationToken)
    {
        if (await change.TryCommitAsync(cancellationToken) is not { Committed: false, Error: var error })
            return;

        throw new CliException(CliException.CodeOf(error), "The quota was not changed. " + error switch
        {
            ErrorCode.NoAuth => $"The ACL of {Root} or of this quota under it does not allow the change.",
            ErrorCode.NodeExists or ErrorCode.NoNode or ErrorCode.BadVersion => "Another change came first. Try again.",
            _ => $"The server answered {error}.",
        });
    }

    private async Task<IReadOnlyList<Acl>> ReadAclAsync(ZnodePath path, CancellationToken cancellationToken)
    {
        // Without the ADMIN permission, password hashes are returned as "x". Copying such an ACL would lock those users out.
        IReadOnlyList<Acl> acl = (await client.GetAclAsync(path, cancellationToken)).Entries;
        return acl.Any(static entry => entry.Scheme == "digest" && entry.Id?.EndsWith(":x", StringComparison.Ordinal) == true)
            ? throw new CliException(ExitCodes.AccessDenied, $"The quota was not changed. A new quota needs the admin permission on {path}.")
            : acl;
    }
}
