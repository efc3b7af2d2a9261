using System.CommandLine;
using Coordination.Cli.Applications;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Cli.Znodes;

internal sealed class ImportCommand : CliCommand
{
    private readonly Argument<string> _file = new("file") { Description = "A file that 'export' wrote, or - for standard input." };
    private readonly Option<string> _to = new("--to") { Description = "The new path of the exported root.", HelpName = "path" };
    private readonly Option<bool> _overwrite = ZnodeOptions.Flag("--overwrite", "Replace existing values that differ.");
    private readonly Option<bool> _skip = ZnodeOptions.Flag("--skip-existing", "Keep existing values that differ.");
    private readonly Option<bool> _noAcl =
        ZnodeOptions.Flag("--no-acl", "Ignore the exported ACLs, and give new znodes their parent's readers.");
    private readonly Option<bool> _noCounters = SequenceCounters.CreateSkipOption();
    private readonly Option<bool> _dryRun = ZnodeOptions.Flag("--dry-run", "Show what would change, and change nothing.");

    public ImportCommand()
        : base(
            "import",
            "Create the znodes of an export.",
            "coordination import app.json",
            "coordination import app.json --to /staging/app --overwrite")
    {
        AddAll(_file, _to, _overwrite, _skip, _noAcl, _noCounters, _dryRun);
        AddYesOption();
    }

    public override string Remarks => """
        If an existing znode has another value, nothing is imported unless you pass --overwrite or --skip-existing.
        An import never deletes a znode or changes the ACL of an existing one.
        """;

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        ZnodeOptions.RejectCombination(call, _overwrite, _skip);
        string file = call.Get(_file);
        string name = InputFile.NameOf(file);
        string json = InputFile.DecodeUnchecked(await call.ReadFileAsync(file, InputFile.DefaultLimit, cancellationToken));
        ExportFile export = ExportFile.Parse(json, name, !call.Get(_noAcl));
        ZnodePath source = export.Root;
        export = call.Get(_to) is { } to ? export.MoveTo(call.ResolvePath(to)) : export;
        bool overwrite = call.Get(_overwrite);
        ImportPlan plan = await ImportPlan.CreateAsync(call, export, overwrite, cancellationToken);
        string[] different = [.. plan.Different.Select(static change => change.Znode.Path.Value)];
        if (different.Length > 0 && !overwrite && !call.Get(_skip))
        {
            throw new CliException(
                ExitCodes.Conflict, $"Nothing was imported, because it would change {Formats.Count(different.Length, "existing value")}: "
                + $"{ZnodeOptions.Some(different)}. Pass --overwrite or --skip-existing.");
        }

        plan.Counters.Confirm(call, call.Get(_noCounters));
        bool dryRun = call.Get(_dryRun);
        await ConfirmReadersAsync(call, export, plan, cancellationToken);
        if (!dryRun)
            await WriteAsync(call, plan, overwrite, isInPlace: export.Root == source, cancellationToken);
        else if (!call.Json)
            call.Output.Lines([.. plan.Missing.Select(static z => $"create {z.Path}"),
                .. different.Select(path => $"{(overwrite ? "update" : "skip")} {path}")]);

        (int updated, int skipped) = overwrite ? (different.Length, 0) : (0, different.Length);
        call.Output.Result(
            new { export.Root, Created = plan.Missing.Count, Updated = updated, Skipped = skipped, plan.Unchanged, DryRun = dryRun },
            Invariant($"{(dryRun ? "Would import" : "Imported")} {export.Root}: {plan.Missing.Count:N0} created, ")
            + Invariant($"{updated:N0} updated, {skipped:N0} skipped, ")
                + Invariant($"{plan.Unchanged:N0} unchanged."));
        return ExitCodes.Success;
    }

    private async Task ConfirmReadersAsync(Invocation call, ExportFile export, ImportPlan plan, CancellationToken cancellationToken)
    {
        if (export.Inherited is not { } inherited)
            return;

        CopyExposure exposure = await CopyExposure.CreateAsync(call, cancellationToken);
        foreach (ExportedZnode znode in plan.Missing)
            exposure.Plan(znode.Path, znode.Acl);

        Dictionary<ZnodePath, IReadOnlyList<Acl>?> acls = export.Znodes.ToDictionary(static znode => znode.Path, static znode => znode.Acl);
        IEnumerable<ExportedZnode> written = plan.Missing.Concat(call.Get(_overwrite) ? plan.Different.Select(static change => change.Znode) : []);
        await exposure.ConfirmAsync(
            from znode in written where !plan.HasOwnAcl(znode) && znode.Data.Length > 0 select (znode.Path, SourceOf(znode.Path)),
            call.Get(_dryRun),
            cancellationToken);

        EffectiveAcl SourceOf(ZnodePath path)
        {
            for (; path != export.Root; path = path.Parent)
            {
                if (acls.GetValueOrDefault(path) is { } acl)
                    return new(exposure.OnServer(path), acl);
            }

            return inherited;
        }
    }

    private static async Task WriteAsync(Invocation call, ImportPlan plan, bool overwrite, bool isInPlace, CancellationToken cancellationToken)
    {
        CoordinationClient client = await call.ConnectAsync(cancellationToken);
        List<BatchedWrite> writes = plan.ToWrites(overwrite);
        using ProgressLine progress = call.Output.Progress("Importing", writes.Count);
        var writer = new BatchWriter(client, progress);
        try
        {
            await writer.WriteAsync(writes, cancellationToken);
            await plan.Counters.RaiseAsync(call, client, cancellationToken);
        }
        catch (Exception e) when (e is CoordinationException or OperationCanceledException)
        {
            call.Output.Note(
                Invariant($"Stopped after {writer.Applied:N0} of {Formats.Count(writes.Count, "write")}. Run the import again to continue."));
            throw;
        }
        finally
        {
            // Set the ACLs even after a failure or Ctrl+C, so that no znode keeps a wider ACL than the exported one.
            var created = writes.Take(writer.Applied).Select(static write => write.Path).ToHashSet();
            IEnumerable<ExportedZnode> widened = plan.Widened.Where(znode => created.Contains(znode.Path));
            await SubtreeWalker.PipelineAsync(widened, z => client.SetAclAsync(z.Path, z.Acl!, 0, CancellationToken.None).AsTask())
                .CountAsync(CancellationToken.None);
        }

        await RestoredRoots.RenewKeptAclsAsync(client, [.. plan.Missing.Select(static znode => znode.Path)], isInPlace, cancellationToken);
        await OpenZnodeWarning.WarnAsync(call, plan.Missing.Select(static znode => znode.Path), cancellationToken);
    }
}
