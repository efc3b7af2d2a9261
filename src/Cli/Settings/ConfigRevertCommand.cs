using System.CommandLine;
using Coordination.Recipes;

namespace Coordination.Cli.Settings;

internal sealed class ConfigRevertCommand : ConfigWriteCommand
{
    private readonly Argument<long> _revision = new("revision") { Description = "The number of the change in 'config history'." };
    private readonly Option<bool> _dryRun = DryRunOption();

    public ConfigRevertCommand()
        : base("revert", "Undo one change, and keep the later ones.", "coordination config revert 42 --root /config/orders --wait 10s")
    {
        AddAll(_revision, _dryRun);
        AddYesOption();
    }

    public override string Remarks => $"The exit code is {ExitCodes.Conflict} if one of the change's znodes or list elements has changed since.";

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        SettingStore store = await OpenForChangeAsync(call, call.Get(_dryRun), cancellationToken);
        ConfigurationPlan plan = await store.Writer.PlanRevertAsync(call.Get(_revision), cancellationToken);
        return await ReturnAsync(call, store, plan, call.Get(_dryRun), cancellationToken);
    }
}
