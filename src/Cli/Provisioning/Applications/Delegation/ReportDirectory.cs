using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Recipes.Doctor;

namespace Coordination.Cli.Applications;

/// <summary>Replaces the parent of a root's reports. Instances create it as a container, whose ACL would end with the last report.</summary>
internal sealed class ReportDirectory(Administration admin, DelegatedRoot root)
{
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>A stat does not show whether a znode is a container, so the persistent directory has a value.</summary>
    private static readonly byte[] Marker = "persistent"u8.ToArray();

    public async Task MakePersistentAsync(IReadOnlyList<Acl> acl, CancellationToken cancellationToken)
    {
        Znode? directory = await admin.Client.TryGetAsync(root.Reports, cancellationToken);
        if (directory is { Data.IsEmpty: false })
            return;

        if (directory is null)
        {
            await ParentAcl.CreateParentsAsync(admin.Client, new(admin.Client), root.Reports, Acl.Open, cancellationToken);
            await Administration.CommitAsync(admin.Client.BeginTransaction().Create(root.Reports, Marker, new() { Acl = acl }), cancellationToken);
            return;
        }

        ZnodePath[] reports = [.. (await admin.Client.GetChildrenAsync(root.Reports, cancellationToken)).Names.Select(root.Reports.Child)];
        IZnodeTransaction change = reports.Aggregate(admin.Client.BeginTransaction(), static (transaction, report) => transaction.Delete(report));
        change.Delete(root.Reports).Create(root.Reports, Marker, new() { Acl = acl });

        // An instance writes its report again when the zxid of its configuration changes. This changes no key, and leaves no gap in the history.
        foreach (ZnodePath subtree in await FindSubtreesAsync(reports, cancellationToken))
            change.Create(subtree / ":report-again", default).Delete(subtree / ":report-again");
        await Administration.CommitAsync(change, cancellationToken);
        await WaitForAsync(reports, cancellationToken);
    }

    /// <summary>A directory that stayed would show that its path is a root.</summary>
    public async Task DeleteIfEmptyAsync(CancellationToken cancellationToken) =>
        await admin.Client.BeginTransaction().Delete(root.Reports).TryCommitAsync(cancellationToken);

    /// <summary>Returns the existing subtrees that the instances read. Only the Spring Cloud layout has others than the root.</summary>
    private async Task<List<ZnodePath>> FindSubtreesAsync(ZnodePath[] reports, CancellationToken cancellationToken)
    {
        HashSet<string> names = new(StringComparer.Ordinal);
        foreach (ZnodePath path in reports)
        {
            if (await admin.Client.TryGetAsync(path, cancellationToken) is { } znode && InstanceReport.TryParse(znode.Data.Span) is { } report)
                names.UnionWith(report.Zxids.Keys);
        }

        ZnodePath[] subtrees = [.. names.Where(static name => ZnodePath.Violation(name) is null).Select(name => ApplicationMap.Join(root.Path, name))];
        return [.. subtrees.Except(await FindMissingAsync(subtrees, cancellationToken))];
    }

    /// <summary>Until its report is back, a change would not wait for an instance.</summary>
    private async Task WaitForAsync(ZnodePath[] reports, CancellationToken cancellationToken)
    {
        using var deadline = new CancellationTokenSource(LongestWait);
        while ((reports = await FindMissingAsync(reports, cancellationToken)) is not [] && !deadline.IsCancellationRequested)
            await Task.Delay(PollInterval, cancellationToken);
        if (reports is not [])
            admin.Output.Warning($"The status of {root.Path} lacks {Formats.Count(reports.Length, "instance")} until the next change or restart.");
    }

    private async Task<ZnodePath[]> FindMissingAsync(ZnodePath[] paths, CancellationToken cancellationToken)
    {
        ZnodeStat?[] stats = await Task.WhenAll(paths.Select(path => admin.Client.ExistsAsync(path, cancellationToken).AsTask()));
        return [.. paths.Where((_, index) => stats[index] is null)];
    }
}
