using System.CommandLine;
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

    private readonly Option<bool> _dryRun = DryRunOption();
    private readonly Option<bool> _replaceShape = ReplaceShapeOption();
    private readonly MixedShapeOption _mixedShape;

    public ConfigImportCommand()
        : base(
            "import",
            "Apply a JSON file in one transaction, so that applications see all of its changes or none.",
            "coordination config import appsettings.json --root /config/orders",
            "coordination config import appsettings.json --prune --dry-run")
    {
        Add(_file);
        Add(_prune);
        Add(_replaceShape);
        Add(_mixedShape = new(_replaceShape));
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
        ConfigurationValues content = file.ContentFor(stored);
        ConfigurationPlan plan = stored.PlanImport(file.Text, call.Get(_prune));
        if (call.Get(_mixedShape))
            plan = plan.AllowMixedShape();
        if (call.Get(_replaceShape))
            plan = call.Get(_dryRun) ? plan.ReplaceShape() : await ReplaceShapeAsync(call, plan, cancellationToken);

        // Confirm before pruning: if the user forgot --root, the keys of every other application would be removed too.
        string[] removed =
            [.. plan.Changes.Where(static change => change.Change == ConfigurationChangeKind.Removed).Select(static change => change.Key)];
        if (call.Get(_prune) && !call.Get(_dryRun) && removed.Length > 0)
        {
            await call.ConfirmAsync(
                $"Remove {Formats.Count(removed.Length, "key")} under {stored.Root} ({ZnodeOptions.Some(removed)})?", cancellationToken);
        }

        int kept = stored.Snapshot.Values.Keys.Count(key => !content.Keys.ContainsKey(key)) - removed.Length;
        if (kept > 0 && !call.Json)
            call.Output.Note($"Kept {Formats.Count(kept, "key")} that the file does not have. To remove such keys, pass --prune.");
        return call.Get(_dryRun) ? await PreviewAsync(call, store, plan, cancellationToken) : await CommitAsync(call, store, plan, cancellationToken);
    }
}
