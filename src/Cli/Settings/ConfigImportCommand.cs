using System.CommandLine;
using Coordination.Cli.Znodes;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Cli.Settings;

internal sealed class ConfigImportCommand : ConfigWriteCommand
{
    private readonly Argument<string> _file = new("file") { Description = "A file such as appsettings.json, or - for standard input." };
    private readonly Option<bool> _prune = new("--prune")
    {
        Description = "Also remove the keys that are not in the file.",
        Arity = ArgumentArity.Zero,
    };

    private readonly Option<bool> _dryRun = new("--dry-run")
    {
        Description = "List the changes without applying them.",
        Arity = ArgumentArity.Zero,
    };

    public ConfigImportCommand()
        : base(
            "import",
            "Apply a JSON file in one transaction, so that applications see all of its changes or none.",
            "coordination config import appsettings.json --root /config/orders",
            "coordination config import appsettings.json --prune --dry-run")
    {
        Add(_file);
        Add(_prune);
        Add(_dryRun);
        AddYesOption();
    }

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        SettingFile file = await SettingFile.ReadAsync(call, call.Get(_file), cancellationToken);
        SettingStore store = await OpenForChangeAsync(call, call.Get(_dryRun), cancellationToken);
        StoredConfiguration stored = await store.ReadStoredAsync(cancellationToken);
        if (!call.Get(_prune))
            SettingStore.RequireValid(stored.Snapshot);
        ConfigurationPlan plan = stored.PlanImport(file.Text, call.Get(_prune));

        // Confirm before pruning: if the user forgot --root, the keys of every other application would be removed too.
        string[] removed =
            [.. plan.Changes.Where(static change => change.Change == ConfigurationChangeKind.Removed).Select(static change => change.Key)];
        if (call.Get(_prune) && !call.Get(_dryRun) && removed.Length > 0)
        {
            await call.ConfirmAsync(
                $"Remove {Formats.Count(removed.Length, "key")} under {stored.Root} ({ZnodeOptions.Some(removed)})?", cancellationToken);
        }

        int kept = stored.Snapshot.Values.Keys.Count(key => !file.Values.ContainsKey(key)) - removed.Length;
        if (kept > 0 && !call.Json)
            call.Output.Note($"Kept {Formats.Count(kept, "key")} that the file does not have. To remove such keys, pass --prune.");
        if (!call.Get(_dryRun))
            return await CommitAsync(call, store, plan, cancellationToken);

        await store.CheckSizeAsync(plan, cancellationToken);
        try
        {
            store.Warn(await store.Writer.CheckAsync(plan, cancellationToken));
        }
        catch (CoordinationException e) when (e.Code == ErrorCode.NoAuth)
        {
            // A client that may only read can preview an import that another client will run.
            call.Output.Note($"The ACLs were not checked. {e.Message}");
        }

        SettingKeys.Report(call.Output, plan.Changes);
        call.Output.Note($"Would change {Formats.Count(plan.Changes.Count, "key")} under {stored.Root}.");
        return ExitCodes.Success;
    }
}
