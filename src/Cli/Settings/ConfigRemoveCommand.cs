using System.CommandLine;
using Coordination.Recipes;

namespace Coordination.Cli.Settings;

internal sealed class ConfigRemoveCommand : ConfigWriteCommand
{
    private readonly Argument<string> _key = new("key") { Description = "The key or section." };

    public ConfigRemoveCommand()
        : base("rm", "Remove a key, or a section with its keys.", "coordination config rm Prices:Discount --root /config/orders")
    {
        Add(_key);
        AddYesOption();
    }

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        string key = call.Get(_key);
        SettingStore store = await OpenForChangeAsync(call, isDryRun: false, cancellationToken);
        StoredConfiguration stored = await store.ReadStoredAsync(cancellationToken);
        SettingStore.RequireValid(stored.Snapshot);
        ConfigurationPlan plan = stored.PlanRemove(key);
        if (plan.Changes.Count == 0)
            throw new CliException(ExitCodes.NotFound, $"The key '{key}' is not set under {stored.Root}.");

        if (plan.Changes.Any(change => change.Key.Length > key.Length))
            await call.ConfirmAsync($"Remove the section '{key}' with {Formats.Count(plan.Changes.Count, "key")}?", cancellationToken);
        return await CommitAsync(call, store, plan, cancellationToken);
    }
}
