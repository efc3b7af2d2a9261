using Coordination.Recipes;
using Coordination.Recipes.Doctor;

namespace Coordination.Cli.Settings;

/// <summary>Reports what the running instances did with a stored change, and chooses the exit code.</summary>
/// <param name="wait">The value of <c>--wait</c>. Without it, the wait is brief and only a rejection of this change fails the command.</param>
internal sealed class RolloutReview(Invocation call, SettingStore store, ConfigurationCommit commit, TimeSpan? wait, UndoRule rule)
{
    private const string Interrupted = "The change is stored, and may be invalid. Check it with 'config status'.";

    /// <summary>Whether <c>--wait</c> fails for a changed key that no instance uses.</summary>
    public bool RequiresEffect { get; init; }

    /// <summary>Whether the command may ask a question that a script must be able to ignore.</summary>
    public static bool MayAsk(Invocation call) => !call.Json
        && !(call.Parsed.CommandResult.Command is CliCommand { Yes: { } yes } && call.Get(yes))
        && call.Terminal is { IsInputTerminal: true, IsOutputTerminal: true, IsErrorTerminal: true };

    public async Task DescribeAsync(CancellationToken cancellationToken)
    {
        try
        {
            await store.DescribeAsync(commit, "Changed", cancellationToken);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested && commit.Changes.Count > 0)
        {
            call.Output.Warning(Interrupted);
            throw;
        }
    }

    public async Task<int> RunAsync(ConfigurationRollout rollout, CancellationToken cancellationToken)
    {
        ChangeReview review = await WaitAsync(rollout, cancellationToken);
        (RootStatus status, RejectionOrigin origin) = (review.Status, review.Origin);
        if (status.Problem is { } problem)
            return Report(ExitCodes.Timeout, $"The configuration is stored, but its rollout is unknown. {problem}");
        if (status.Instances.Count == 0)
            return ReportSilence(RolloutText.NoInstances(store.Writer.Root.Value));

        foreach (ConfigurationInstance instance in status.Instances)
        {
            if (instance.State == RolloutState.Unknown || (instance.State == RolloutState.Rejected && origin.IsThisChange))
                call.Output.Note(RolloutText.Describe(instance));
        }

        store.Warn(RolloutText.WarningsOf(status.Instances));
        RolloutText.NoteUncheckedKeys(call, status);
        if (!origin.IsThisChange)
            return await HandleOlderRejectionAsync(review, cancellationToken);

        string summary = RolloutText.Summarize(origin.ForThisChange());
        if (status.Count(RolloutState.Rejected) > 0)
        {
            foreach (string older in origin.DescribeRejectionsBefore(RolloutText.LabelOf))
                call.Output.Note(older);
            return await HandleRejectionAsync(summary, review, cancellationToken);
        }

        if (status.Count(RolloutState.Unknown) > 0)
            return Report(ExitCodes.Timeout, $"{summary} The configuration is stored. Check it later with 'config status'.");

        if (wait is not null && RequiresEffect && KeysWithoutEffect(status) is [_, ..] keys)
        {
            throw new CliException(ExitCodes.CheckFailed, $"The change is stored, but has no effect on any instance: {ZnodeOptions.Some(keys)}. "
                + "If you store it for a later deployment, leave out --wait.");
        }

        call.Output.Note(summary);
        return ExitCodes.Success;
    }

    public int ReportSilence(string reason)
    {
        if (wait is not null)
            throw new CliException(ExitCodes.Timeout, $"{reason} The configuration is stored, but no instance has confirmed it.");

        call.Output.Note(reason);
        return ExitCodes.Success;
    }

    private string[] KeysWithoutEffect(RootStatus status) => [.. commit.Changes.Select(static change => change.Key)
        .Where(key => commit.Plan.After.Values.ContainsKey(key) && status.Instances.All(instance => instance.Keys?.HasNoEffect(key) == true))];

    private async Task<ChangeReview> WaitAsync(ConfigurationRollout rollout, CancellationToken cancellationToken)
    {
        try
        {
            using ProgressLine progress = call.Output.Progress("Waiting for the instances");

            // A .NET timer cannot wait for more than 49 days, so treat a very long timeout as infinite.
            TimeSpan timeout = wait?.Days > 40 ? Timeout.InfiniteTimeSpan : wait ?? ChangeReview.BriefWait;
            return await ChangeReview.RunAsync(store.Writer, rollout, commit, timeout, rule, cancellationToken);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested && commit.Changes.Count > 0)
        {
            call.Output.Warning(Interrupted);
            throw;
        }
    }

    private async Task<int> HandleOlderRejectionAsync(ChangeReview review, CancellationToken cancellationToken)
    {
        RejectionOrigin origin = review.Origin;
        string owners = origin.HeldBack is [_, ..] options ? $" of {options}" : "";
        string rejections = string.Join('\n', origin.DescribeOlderRejections(RolloutText.LabelOf))
            + $"\nTo find the invalid keys{owners}, use 'config history' on each root that the application reads. {RolloutText.StartRisk}";
        call.Output.Note(await ReportUndoAsync(rejections, review, cancellationToken)
            ? "This change was undone, because --rollback-if-rejected also applies to an older rejection."
            : origin.DescribeChange());
        return Report(ExitCodes.CheckFailed, rejections, origin.HasFailed);
    }

    private async Task<int> HandleRejectionAsync(string summary, ChangeReview review, CancellationToken cancellationToken)
    {
        RootStatus status = review.Status;
        if (commit.Revision > 1 && !review.Origin.IsInvalid
            && !status.Instances.Any(static instance => instance is { State: RolloutState.Rejected, LastGoodZxid: not null }))
        {
            call.Output.Note("No instance knows the last good revision. If an earlier change was rejected too, choose one from 'config history'.");
        }

        string consequence = $"{status.DescribeEffect()} {RolloutText.StartRisk}";
        bool isAutomatic = review is not { Undo: null, UndoError: null };
        if (!isAutomatic && rule == UndoRule.Invalid && await OfferUndoAsync(consequence, cancellationToken))
            await review.UndoAsync();
        if (await ReportUndoAsync(summary, review, cancellationToken))
        {
            string hint = isAutomatic && rule == UndoRule.Invalid ? " To store a value before the code that accepts it, pass --keep-if-rejected." : "";
            throw new CliException(ExitCodes.CheckFailed, $"{summary} The change was undone.{hint}");
        }

        string remedy = await new UndoAdvice(call, store).ForRevisionAsync(commit.Revision, cancellationToken);
        return Report(ExitCodes.CheckFailed, $"{summary} The change is stored. {consequence} {remedy}", review.Origin.HasFailed);
    }

    /// <returns>Whether the change was undone.</returns>
    private async Task<bool> ReportUndoAsync(string summary, ChangeReview review, CancellationToken cancellationToken)
    {
        if (review.UndoError is { } error)
            throw new CliException(CliException.CodeOf(error), $"{summary} {review.UndoProblem}", error);
        if (review.Undo is { } undo)
            await store.DescribeAsync(undo, "Restored", cancellationToken);
        return review.Undo is not null;
    }

    private async Task<bool> OfferUndoAsync(string consequence, CancellationToken cancellationToken)
    {
        if (!MayAsk(call))
            return false;

        call.Output.Prompt($"{consequence} Undo the change? [y/N] ");
        string? answer = await call.Terminal.ReadLineAsync(hidden: false, cancellationToken);
        return answer?.Trim().ToUpperInvariant() is "Y" or "YES";
    }

    private int Report(int exitCode, string problem, bool hasFailed = false)
    {
        if (wait is not null || (hasFailed && rule != UndoRule.None))
            throw new CliException(exitCode, problem);

        call.Output.Warning(problem);
        return ExitCodes.Success;
    }
}
