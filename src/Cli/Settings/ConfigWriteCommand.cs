using System.CommandLine;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Recipes.Doctor;

namespace Coordination.Cli.Settings;

/// <summary>
/// The base class of the <c>config</c> commands that make a change. It reports the new revision number and whether the
/// running applications applied the change.
/// </summary>
internal abstract class ConfigWriteCommand : ConfigCommand
{
    private readonly Option<string> _message = new("--message", "-m") { Description = "A message for the history.", HelpName = "text" };
    private readonly Option<TimeSpan?> _wait = Formats.DurationOption(
        "--wait", "Wait this long for the running instances, and fail unless all of them apply the change.");

    private readonly Option<bool> _rollback = new("--rollback-if-rejected")
    {
        Description = "With --wait, undo the change after any rejection, and not only for an invalid value.",
        Arity = ArgumentArity.Zero,
    };

    private readonly Option<bool> _keep = new("--keep-if-rejected")
    {
        Description = "Keep a value that the running code rejects. Without --wait, a rejection is then only a warning.",
        Arity = ArgumentArity.Zero,
    };

    private readonly Option<bool> _noWait = new("--no-wait")
    {
        Description = "Do not wait for the running instances, and undo nothing. By default, the command waits up to 3s.",
        Arity = ArgumentArity.Zero,
    };

    protected ConfigWriteCommand(string name, string description, params string[] examples)
        : base(name, description, examples)
    {
        AddAll(_message, _wait, _noWait, _rollback, _keep);
        Validators.Add(result =>
        {
            if (result.GetResult(_rollback) is { Implicit: false } && result.GetResult(_wait) is null)
                result.AddError("--rollback-if-rejected needs --wait, such as --wait 10s.");
            if (result.GetResult(_rollback) is { Implicit: false } && result.GetResult(_keep) is { Implicit: false })
                result.AddError("--keep-if-rejected cannot be combined with --rollback-if-rejected.");
            if (result.GetResult(_noWait) is { Implicit: false } && result.GetResult(_wait) is not null)
                result.AddError("--no-wait cannot be combined with --wait.");
            if (result.GetResult(_message)?.Tokens is [{ Value.Length: > ConfigurationWriter.MaxMessageLength }])
                result.AddError($"--message can have at most {ConfigurationWriter.MaxMessageLength} characters.");
        });
    }

    /// <inheritdoc cref="RolloutReview.RequiresEffect"/>
    protected virtual bool RequiresEffect => false;

    protected static Option<bool> DryRunOption() => new("--dry-run")
    {
        Description = "List the changes without applying them.",
        Arity = ArgumentArity.Zero,
    };

    protected static Option<bool> ReplaceShapeOption() => new("--replace-shape")
    {
        Description = "Let a value replace the key's children, and let children replace their section's value.",
        Arity = ArgumentArity.Zero,
    };

    /// <summary>Asks before it removes keys, because the user may have named the parent of the intended key.</summary>
    protected static async Task<ConfigurationPlan> ReplaceShapeAsync(Invocation call, ConfigurationPlan plan, CancellationToken cancellationToken)
    {
        ConfigurationPlan replaced = plan.ReplaceShape();
        string[] lost = [.. ConfigurationKeyChange.Between(plan.After.Values, replaced.After.Values).Select(static change => change.Key)];
        if (lost.Length > 0)
            await call.ConfirmAsync($"Remove {Formats.Count(lost.Length, "key")} of the old shape ({ZnodeOptions.Some(lost)})?", cancellationToken);
        return replaced;
    }

    /// <summary>Previews or commits a revert or a rollback. It warns first if that stores an undone change again, as the dashboard does.</summary>
    protected async Task<int> ReturnAsync(Invocation call, SettingStore store, ConfigurationPlan plan, bool isDryRun, CancellationToken cancellationToken)
    {
        // Both return to the values before the first change that they undo. A revert does so only for the keys of that change.
        HistoryUndo undo = plan.Undo!;
        UndoMark? mark = UndoneRevisions.Find(await store.Writer.GetHistoryAsync(cancellationToken)).GetValueOrDefault(undo.First - 1);
        if (mark is not null && plan.Changes.Count > 0 && (undo.IsRollback || mark.By == undo.First))
        {
            string reason = mark.WasRejected ? " An instance rejected that change." : "";
            call.Output.Warning(Invariant($"Revision {mark.By} undid a change that this command stores again.{reason}"));
            if (mark.WasRejected && !isDryRun && RolloutReview.MayAsk(call))
                await call.ConfirmAsync("Store it anyway?", cancellationToken);
        }

        return isDryRun ? await PreviewAsync(call, store, plan, cancellationToken) : await CommitAsync(call, store, plan, cancellationToken);
    }

    /// <summary>Runs the checks of a commit, and prints the keys that it would change.</summary>
    protected static async Task<int> PreviewAsync(Invocation call, SettingStore store, ConfigurationPlan plan, CancellationToken cancellationToken)
    {
        await store.CheckSizeAsync(plan, cancellationToken);
        try
        {
            store.Warn(await store.Writer.CheckAsync(plan, cancellationToken));
        }
        catch (CoordinationException e) when (e.Code == ErrorCode.NoAuth)
        {
            // A client that may only read can preview a change that another client will make.
            call.Output.Note($"The ACLs were not checked. {e.Message}");
        }

        SettingKeys.Report(call.Output, plan.Changes);
        call.Output.Note($"Would change {Formats.Count(plan.Changes.Count, "key")} under {plan.Before.Root}.");
        return ExitCodes.Success;
    }

    protected async Task<SettingStore> OpenForChangeAsync(Invocation call, bool isDryRun, CancellationToken cancellationToken)
    {
        SettingStore store = await OpenAsync(call, cancellationToken);
        await WriteScope.CheckApplicationAsync(call, store, IsRootGiven(call), cancellationToken);
        if (!isDryRun)
            await WriteScope.FetchHistoryAsync(call, store, cancellationToken);
        return store;
    }

    /// <summary>Commits a plan, prints the changed keys and waits for the application instances to apply them.</summary>
    protected async Task<int> CommitAsync(Invocation call, SettingStore store, ConfigurationPlan plan, CancellationToken cancellationToken)
    {
        await store.CheckSizeAsync(plan, cancellationToken);
        return await WriteAsync(call, store, message => store.Writer.CommitAsync(plan, message, cancellationToken), cancellationToken);
    }

    /// <summary>Makes a change, prints the changed keys and waits for the application instances to apply them.</summary>
    protected async Task<int> WriteAsync(
        Invocation call, SettingStore store, Func<string?, Task<ConfigurationCommit>> write, CancellationToken cancellationToken)
    {
        ConfigurationRollout? rollout = null;
        string silence = RolloutText.NoInstances(store.Writer.Root.Value);
        try
        {
            rollout = await ConfigurationRollout.BeginAsync(store.Client, store.Source, timeProvider: null, cancellationToken);
        }
        catch (AccessDeniedException e)
        {
            silence = $"You have no permission to read the instances' reports at {e.Path}.";
        }

        ConfigurationCommit commit = await write(call.Get(_message));
        SettingKeys.Report(call.Output, commit.Changes);
        store.Warn(commit.Plan.Before.Warnings);

        UndoRule rule = call.Get(_rollback) ? UndoRule.Rejected : call.Get(_keep) ? UndoRule.None : UndoRule.Invalid;
        var review = new RolloutReview(call, store, commit, call.Get(_wait), rule) { RequiresEffect = RequiresEffect };
        await review.DescribeAsync(cancellationToken);
        if (rollout is null || (rollout.InstanceCount == 0 && call.Get(_wait) is null))
            return review.ReportSilence(silence);
        return call.Get(_noWait) ? ExitCodes.Success : await review.RunAsync(rollout, cancellationToken);
    }
}
