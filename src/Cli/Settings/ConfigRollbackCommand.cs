using System.CommandLine;
using Coordination.Recipes;

namespace Coordination.Cli.Settings;

internal sealed class ConfigRollbackCommand : ConfigWriteCommand
{
    private readonly Argument<long> _revision = new("revision") { Description = "A number from 'config history'." };
    private readonly Option<bool> _force = new("--force")
    {
        Description = "Roll back across a gap. Writes that are not recorded can remain or be overwritten.",
        Arity = ArgumentArity.Zero,
    };

    private readonly Option<bool> _dryRun = DryRunOption();

    public ConfigRollbackCommand()
        : base("rollback", "Return to a revision, by undoing all later changes.", "coordination config rollback 41 --root /config/orders --wait 10s")
    {
        AddAll(_revision, _force, _dryRun);
        AddYesOption();
    }

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        long revision = call.Get(_revision);
        SettingStore store = await OpenForChangeAsync(call, call.Get(_dryRun), cancellationToken);
        ConfigurationPlan plan = await store.Writer.PlanRollbackAsync(revision, force: true, cancellationToken);
        if (plan.CrossesGap)
        {
            string gap = Invariant($"{plan.Before.Root} has writes after revision {revision} that are not in the history.");
            if (plan.Changes.Count == 0)
                throw new CliException(ExitCodes.Conflict, $"{gap} A rollback cannot undo them, and would change no key. Use 'config set'.");
            if (!call.Get(_force))
                throw new CliException(
                    ExitCodes.Conflict, Invariant($"{gap} Nothing was changed. Review 'config diff {revision}', and then pass --force."));
            call.Output.Warning($"{gap} The result can differ from that revision.");
        }

        if (plan.UndoneChangeCount > 1)
            call.Output.Note(Invariant($"This rollback undoes all {plan.UndoneChangeCount} changes after revision {revision}."));
        return await ReturnAsync(call, store, plan, call.Get(_dryRun), cancellationToken);
    }
}
