using Coordination.Cli.Applications;
using Coordination.Cli.Znodes;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Server.Runtime.Backup;
using Coordination.Server.Tree;
using PastZnode = Coordination.Server.Tree.Znode;

namespace Coordination.Cli.Backups;

/// <summary>Restores one subtree into a running ensemble, with ordinary writes. Running it again completes an interrupted run.</summary>
/// <param name="overwrite">Whether existing znodes are reset to their backed-up values and ACLs.</param>
internal sealed class SubtreeRestore(Invocation call, PastState past, bool overwrite, bool isDryRun)
{
    private const int Attempts = 3;
    private const int ListedPaths = 10;

    /// <summary>Whether to skip raising the parents' sequence counters above the numbers of the restored znodes.</summary>
    public bool SkipsCounters { get; init; }

    /// <summary>Whether past ACLs and application records replace today's access.</summary>
    public bool RestoresAcls { get; init; }

    /// <param name="from">The subtree's path in the backup, relative to the connection's chroot.</param>
    /// <param name="into">The destination path in the running ensemble.</param>
    public async Task RunAsync(ZnodePath from, ZnodePath into, CancellationToken cancellationToken)
    {
        string chroot = ChrootOf((await call.Connection.GetSettingsAsync(cancellationToken)).Server ?? "");
        PastZnode top = FindTop(OnServer(chroot, from));
        RequireOrdinary(OnServer(chroot, into));
        CoordinationClient client = await call.ConnectAsync(cancellationToken);
        CurrentAccess? access = RestoresAcls ? null : await CurrentAccess.ReadAsync(call, cancellationToken);

        (List<ZnodePath> created, HashSet<ZnodePath> overwritten) = ([], []);
        for (int attempt = 1; ; attempt++)
        {
            SubtreePlan plan = await PlanAsync(client, access, top, from, into, cancellationToken);
            ZnodePath[] creates = [.. plan.Writes.Where(static write => write.Kind == WriteKind.Create).Select(static write => write.Path)];
            await plan.Counters.CompareAsync(client, creates, cancellationToken);
            plan.Counters.Confirm(call, SkipsCounters);
            if (attempt == 1)
            {
                RepeatedJobs.Warn(call, plan.Writes.Select(static write => (write.Path, write.Data)));
                await ConfirmReadersAsync(plan, from, into, cancellationToken);
            }

            created.AddRange(creates);
            overwritten.UnionWith(plan.Overwritten);
            try
            {
                if (!isDryRun)
                {
                    await ApplyAsync(client, plan, cancellationToken);
                    await RestoredRoots.RenewKeptAclsAsync(client, [.. created], isInPlace: from == into, cancellationToken);
                }

                Report(into, plan, created.Distinct().Count(), overwritten.Count);
                access?.Report();
                if (access is null && created.Concat(overwritten).Any(path => OnServer(chroot, path) == ApplicationRegistry.RegistryPath.Value))
                    call.Output.Warning(FullRestore.PastAccess);
                await OpenZnodeWarning.WarnAsync(call, isDryRun ? [] : created, cancellationToken);
                return;
            }
            catch (CoordinationException e) when (attempt < Attempts && e is ZnodeExistsException or ZnodeNotFoundException or OutcomeUnknownException)
            {
                // Another client has changed the subtree since the comparison, or the connection was lost. Compare again and retry.
            }
            catch (CoordinationException e)
            {
                string advice = e.Code == ErrorCode.NoAuth ? " Znodes get their past ACLs, so you may need the superuser." : "";
                throw new CliException(
                    CliException.CodeOf(e), $"{e.Message}{advice} The subtree may be incomplete. Run the command again to finish it.", e);
            }
        }
    }

    private static string ChrootOf(string connectionString) =>
        connectionString.IndexOf('/', StringComparison.Ordinal) is >= 0 and int slash ? connectionString[slash..].Trim().TrimEnd('/') : "";

    private static string OnServer(string chroot, ZnodePath path) => path.IsRoot && chroot.Length > 0 ? chroot : chroot + path.Value;

    private static void RequireOrdinary(string path)
    {
        if (path == "/zookeeper" || path.StartsWith("/zookeeper/", StringComparison.Ordinal))
            throw CliException.Usage("/zookeeper belongs to the server, and cannot be restored as a subtree.");
    }

    private PastZnode FindTop(string path)
    {
        RequireOrdinary(path);
        PastZnode top = past.State.Tree.Find(path) ?? throw new CliException(
            ExitCodes.NotFound, $"{path} did not exist at {past.Point}. Check the path, or choose an earlier point with --to. Nothing was changed.");
        return ZnodeOwner.IsSession(top.Stat.EphemeralOwner)
            ? throw CliException.Usage($"{path} was an ephemeral znode. Only its owner can create it again.")
            : top;
    }

    private async Task<SubtreePlan> PlanAsync(
        CoordinationClient client, CurrentAccess? access, PastZnode top, ZnodePath from, ZnodePath into, CancellationToken cancellationToken)
    {
        // Sync before comparing. A lagging server could still show deleted znodes, and the restore would then skip them.
        using ProgressLine progress = call.Output.Progress("Comparing");
        await client.SyncAsync(into, cancellationToken);
        SubtreePlan plan = new(client, past.State.Tree, overwrite, access)
        {
            DestinationAcl = from == into ? null : await NewZnode.ChooseAclOfCopyAsync(call, into, cancellationToken),
        };
        if (from == into)
            await plan.AddAncestorsAsync(top, into, cancellationToken);
        else if (!into.IsRoot && await client.ExistsAsync(into.Parent, cancellationToken) is null)
            throw new CliException(ExitCodes.NotFound, $"{into.Parent} does not exist. Create it first. Nothing was changed.");
        await plan.AddAsync(top, into, progress, cancellationToken);
        return plan;
    }

    private async Task ConfirmReadersAsync(SubtreePlan plan, ZnodePath source, ZnodePath target, CancellationToken cancellationToken)
    {
        CopyExposure exposure = await CopyExposure.CreateAsync(call, cancellationToken);
        List<(ZnodePath Path, EffectiveAcl Source)> values = [];
        foreach (BatchedWrite write in plan.Writes)
        {
            if (write.Kind == WriteKind.Create)
                exposure.Plan(write.Path, write.Options?.Acl);
            if (write.Data.IsEmpty || !write.Path.IsAtOrBelow(target))
                continue;

            ZnodePath original = write.Path == target ? source : source.Child(write.Path.Value[(target.IsRoot ? 0 : target.Value.Length)..]);
            EffectiveAcl governing = PastAclOf(exposure.OnServer(original));
            bool takesAclAlong = governing.Owner == exposure.OnServer(original) && !plan.KeptAccess.Contains(write.Path);
            if (!governing.IsPublic && !takesAclAlong)
                values.Add((write.Path, governing));
        }

        foreach ((ZnodePath path, Acl[] acl) in plan.Acls)
            exposure.Plan(path, acl);

        // A backup does not record whether its servers enforced inherited ACLs, so assume that they match the running ones.
        if (values.Count > 0 && await exposure.IsEnforcedAsync(cancellationToken))
            await exposure.ConfirmAsync(values, isDryRun, cancellationToken);
    }

    /// <summary>Finds the ACL that governed a znode in the backup.</summary>
    private EffectiveAcl PastAclOf(ZnodePath serverPath)
    {
        ZnodePath owner = serverPath;
        for (PastZnode? next = past.State.Tree.Find(serverPath.Value); next is { } znode; next = znode.Parent)
        {
            Acl[] acl = past.State.Tree.Acls.Get(znode.AclId);
            if (!acl.SequenceEqual(Acl.Open))
                return new(owner, acl);
            owner = owner.IsRoot ? owner : owner.Parent;
        }

        return EffectiveAcl.None;
    }

    private async Task ApplyAsync(CoordinationClient client, SubtreePlan plan, CancellationToken cancellationToken)
    {
        using (ProgressLine writing = call.Output.Progress("Restoring", plan.Writes.Count))
            await new BatchWriter(client, writing).WriteAsync(plan.Writes, cancellationToken);
        await plan.Counters.RaiseAsync(call, client, cancellationToken);

        using ProgressLine progress = call.Output.Progress("Restoring ACLs", plan.Acls.Count);
        foreach ((ZnodePath Path, Acl[] Acl)[] chunk in plan.Acls.Chunk(64))
        {
            await Task.WhenAll(chunk.Select(change => client.SetAclAsync(change.Path, change.Acl, null, cancellationToken).AsTask()));
            progress.Advance(chunk.Length);
        }
    }

    private void Report(ZnodePath path, SubtreePlan plan, int created, int overwritten)
    {
        call.Output.Result(
            new
            {
                Path = path.Value,
                Zxid = past.State.LastZxid.ToString(),
                Time = past.Time is { } time ? Formats.Time(time) : null,
                DryRun = isDryRun,
                Created = created,
                Overwritten = overwritten,
                plan.Unchanged,
                Kept = plan.Kept.Select(static kept => kept.Value),
                KeptAccess = plan.KeptAccess.Select(static kept => kept.Value),
                SkippedEphemeral = plan.Ephemeral,
            },
            Invariant($"{(isDryRun ? "Would restore" : "Restored")} {path} as of {past.Point}: {created:N0} created, {overwritten:N0} overwritten, ")
            + Invariant($"{plan.Unchanged:N0} unchanged, {plan.Kept.Count:N0} kept, {plan.Ephemeral:N0} ephemeral skipped."));

        if (plan.Kept.Count > 0)
        {
            string paths = string.Join(", ", plan.Kept.Take(ListedPaths)) + (plan.Kept.Count > ListedPaths ? ", ..." : "");
            call.Output.Warning(overwrite
                ? $"These znodes are now ephemeral, so they and their past children were not restored: {paths}"
                : $"These znodes exist with another value or ACL, and were kept. Pass --overwrite to replace them: {paths}");
        }

        if (overwrite && plan.KeptAccess.Count > 0)
        {
            call.Output.Warning(
                $"Today's access stays, and differs from the backup at {ZnodeOptions.Some([.. plan.KeptAccess.Select(static kept => kept.Value)])}. "
                + "To bring back the past access, pass --restore-acls.");
        }

        if (created > 0)
            call.Output.Note("Versions and TTLs restart in the created znodes.");
    }
}
