using System.CommandLine;
using System.Globalization;
using Coordination.Recipes;

namespace Coordination.Cli.Settings;

internal sealed class ConfigDiffCommand : ConfigCommand
{
    private readonly Argument<string> _file = new("file")
    {
        Description = "A file such as appsettings.json, - for standard input, or a number from 'config history'.",
        HelpName = "file|revision",
    };

    public ConfigDiffCommand()
        : base(
            "diff",
            "Compare the stored keys with a JSON file or with a revision.",
            "coordination config diff appsettings.json --root /config/orders",
            "coordination config diff 41") => Add(_file);

    public override string Remarks =>
        $"Lines with - show stored values, and lines with + show those of the file or revision. The exit code is {ExitCodes.CheckFailed} if they differ.";

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        string name = call.Get(_file);
        IReadOnlyList<ConfigurationKeyChange> changes;
        bool crossesGap = false;
        if (long.TryParse(name, NumberStyles.None, CultureInfo.InvariantCulture, out long revision) && !File.Exists(call.ResolveFile(name)))
        {
            ConfigurationPlan plan = await (await OpenStoreAsync()).Writer.PlanRollbackAsync(revision, force: true, cancellationToken);
            (changes, crossesGap) = (plan.Changes, plan.CrossesGap);
            if (crossesGap)
                call.Output.Warning(
                    Invariant($"Some writes after revision {revision} are not in the history. This shows only what 'rollback --force' changes."));
        }
        else
        {
            SettingFile file = await SettingFile.ReadAsync(call, name, cancellationToken);
            StoredConfiguration stored = await (await OpenStoreAsync()).ReadStoredAsync(cancellationToken);
            changes = ConfigurationKeyChange.Between(SettingStore.RequireValid(stored.Snapshot).Content, stored.WithStoredSpelling(file.Content));
        }

        call.Output.Result(changes, changes.SelectMany(SettingKeys.ToDiff));
        return changes.Count == 0 && !crossesGap ? ExitCodes.Success : ExitCodes.CheckFailed;

        async Task<SettingStore> OpenStoreAsync()
        {
            // A missing root compares like an empty one.
            SettingStore store = await OpenAsync(call, cancellationToken);
            await store.ReportMissingRootAsync(cancellationToken);
            return store;
        }
    }
}
