using Coordination.Recipes;
using Coordination.Recipes.Doctor;

namespace Coordination.Cli.Settings;

/// <summary>Lists the running application instances that use a configuration.</summary>
internal sealed class ConfigStatusCommand() : ConfigCommand(
    "status", "Show which running instances have applied the configuration.", "coordination config status --root /config/orders")
{
    public override string Remarks => $"The exit code is {ExitCodes.CheckFailed} unless instances report and all of them have applied it.";

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        SettingStore store = await OpenAsync(call, cancellationToken);
        IReadOnlyList<ConfigurationInstance> instances = await ConfigurationRollout.GetInstancesAsync(store.Client, store.Source, cancellationToken);
        if (call.Json)
        {
            call.Output.Json(instances.Select(static instance => new
            {
                instance.Application,
                instance.Host,
                instance.ProcessId,
                instance.State,
                Zxid = Formats.Hex(instance.Zxid),
                instance.Reason,
                Warnings = instance.Warnings.Select(static warning => new { warning.Key, warning.Message }),
                instance.NotChecked,
                instance.HeldBack,
            }));
        }
        else if (instances.Count > 0)
        {
            call.Output.Table(["APPLICATION", "HOST", "PROCESS", "STATE", "ZXID", "REASON"], instances.Select(static IReadOnlyList<string?> (instance) =>
            [
                instance.Application, instance.Host,
                Invariant($"{instance.ProcessId}"), RolloutText.NameOf(instance.State), Formats.Hex(instance.Zxid),
                instance.Reason,
            ]));
        }

        store.Warn(RolloutText.WarningsOf(instances));
        var status = new RootStatus(store.Writer.Root, instances);
        RolloutText.NoteUncheckedKeys(call, status);
        if (status.DescribeEffect() is { } effect)
            call.Output.Note(effect);
        call.Output.Note(instances.Count == 0 ? RolloutText.NoInstances(store.Writer.Root.Value) : RolloutText.Summarize(instances));
        if (instances.Count == 0)
            await store.ReportMissingRootAsync(cancellationToken);
        return instances.Count > 0 && instances.All(static instance => instance.State == RolloutState.Applied)
            ? ExitCodes.Success
            : ExitCodes.CheckFailed;
    }
}
