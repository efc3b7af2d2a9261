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

    /// <summary>Refuses a grant that would lose the report of a running instance.</summary>
    public async Task RequireReplaceableAsync(CancellationToken cancellationToken)
    {
        if (await PlanAsync(cancellationToken) is { Obstacle: { } obstacle })
            throw new CliException(ExitCodes.Conflict, $"{obstacle} Nothing was changed.");
    }

    public async Task MakePersistentAsync(IReadOnlyList<Acl> acl, CancellationToken cancellationToken)
    {
        if (await PlanAsync(cancellationToken) is not { } plan)
            return;

        if (plan.Obstacle is not null)
        {
            // This command may be a revocation, so it must continue. The container admits the editors while it has reports.
            admin.Output.Warning(plan.Obstacle);
            return;
        }

        // The transaction fails if an instance has added a report since the plan.
        IZnodeTransaction change = plan.Reports.Aggregate(admin.Client.BeginTransaction(), static (transaction, report) => transaction.Delete(report));
        if (plan.Exists)
            change.Delete(root.Reports);
        else
            await ParentAcl.CreateParentsAsync(admin.Client, new(admin.Client), root.Reports, Acl.Open, cancellationToken);
        await Administration.CommitAsync(change.Create(root.Reports, Marker, new() { Acl = acl }), cancellationToken);
        await WaitForAsync(plan.Reports, cancellationToken);
    }

    /// <summary>A directory that stayed would show that its path is a root.</summary>
    public async Task DeleteIfEmptyAsync(CancellationToken cancellationToken) =>
        await admin.Client.BeginTransaction().Delete(root.Reports).TryCommitAsync(cancellationToken);

    /// <returns>Null if the directory is already persistent.</returns>
    private async Task<Replacement?> PlanAsync(CancellationToken cancellationToken)
    {
        Znode? directory = await admin.Client.TryGetAsync(root.Reports, cancellationToken);
        if (directory is not { Data.IsEmpty: true })
            return directory is null ? new(Exists: false, [], Obstacle: null) : null;

        ZnodePath[] reports = [.. (await admin.Client.GetChildrenAsync(root.Reports, cancellationToken)).Names.Select(root.Reports.Child)];
        Znode?[] znodes = await Task.WhenAll(reports.Select(path => admin.Client.TryGetAsync(path, cancellationToken).AsTask()));
        string[] earlier =
        [
            .. from znode in znodes.OfType<Znode>()
               let report = InstanceReport.TryParse(znode.Data.Span)
               where report is { IsSelfRestoring: false }
               select InstanceReport.Clean(Invariant($"{report.Application} on {report.Host}/{report.ProcessId}")),
        ];
        return new(Exists: true, reports, earlier is [] ? null
            : $"The role --config must replace {root.Reports} once, and instances with an SDK before 0.12.0 would not report their status again: "
                + $"{Quantities.Some(earlier)}. Upgrade or stop them, and then repeat the editor's 'cert issue' command.");
    }

    /// <summary>Until its report is back, a change would not wait for an instance.</summary>
    private async Task WaitForAsync(ZnodePath[] reports, CancellationToken cancellationToken)
    {
        using var deadline = new CancellationTokenSource(LongestWait);
        while ((reports = await FindMissingAsync(reports, cancellationToken)) is not [] && !deadline.IsCancellationRequested)
            await Task.Delay(PollInterval, cancellationToken);
        if (reports is not [])
            admin.Output.Warning($"The status of {root.Path} lacks {Formats.Count(reports.Length, "instance")} that stopped or did not respond.");
    }

    private async Task<ZnodePath[]> FindMissingAsync(ZnodePath[] paths, CancellationToken cancellationToken)
    {
        ZnodeStat?[] stats = await Task.WhenAll(paths.Select(path => admin.Client.ExistsAsync(path, cancellationToken).AsTask()));
        return [.. paths.Where((_, index) => stats[index] is null)];
    }

    /// <param name="Obstacle">Why the directory must stay as it is, or null.</param>
    private sealed record Replacement(bool Exists, ZnodePath[] Reports, string? Obstacle);
}
