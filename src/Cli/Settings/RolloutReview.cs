using Coordination.Client;
using Coordination.Recipes;
using Coordination.Recipes.Doctor;

namespace Coordination.Cli.Settings;

/// <summary>Reports what the running instances did with a stored change, and undoes a rejected one on request.</summary>
/// <param name="wait">The value of <c>--wait</c>. Without it, the wait is brief and a stored change counts as a success.</param>
internal sealed class RolloutReview(Invocation call, SettingStore store, ConfigurationCommit commit, TimeSpan? wait, bool undoIfRejected)
{
    private static readonly TimeSpan BriefWait = TimeSpan.FromSeconds(3);

    public async Task<int> RunAsync(ConfigurationRollout rollout, CancellationToken cancellationToken)
    {
        IReadOnlyList<ConfigurationInstance> instances;
        try
        {
            using ProgressLine progress = call.Output.Progress("Waiting for the instances");

            // A .NET timer cannot wait for more than 49 days, so treat a very long timeout as infinite.
            instances = await rollout.WaitAsync(wait?.Days > 40 ? Timeout.InfiniteTimeSpan : wait ?? BriefWait, cancellationToken);
        }
        catch (Exception e) when (e is CoordinationException or TimeoutException or InvalidDataException)
        {
            return Report(ExitCodes.Timeout, $"The configuration is stored, but its rollout is unknown. {e.Message}");
        }

        if (instances.Count == 0)
            return ReportSilence(RolloutText.NoInstances(store.Writer.Root.Value));

        RootStatus status = new RootStatus(store.Writer.Root, instances).After(commit);
        var origin = new RejectionOrigin(commit, status.Instances);
        foreach (ConfigurationInstance instance in instances)
        {
            if (instance.State == RolloutState.Unknown || (instance.State == RolloutState.Rejected && origin.IsThisChange))
                call.Output.Note(RolloutText.Describe(instance));
        }

        store.Warn(RolloutText.WarningsOf(instances));
        RolloutText.NoteUncheckedKeys(call, status);
        if (!origin.IsThisChange)
            return await HandleOlderRejectionAsync(origin, cancellationToken);

        string summary = RolloutText.Summarize(origin.ForThisChange());
        if (status.Count(RolloutState.Rejected) > 0)
        {
            foreach (string older in origin.DescribeRejectionsBefore(RolloutText.LabelOf))
                call.Output.Note(older);
            return await HandleRejectionAsync(summary, status, cancellationToken);
        }

        if (instances.Any(static instance => instance.State == RolloutState.Unknown))
            return Report(ExitCodes.Timeout, $"{summary} The configuration is stored. Check it later with 'config status'.");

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

    private async Task<int> HandleOlderRejectionAsync(RejectionOrigin origin, CancellationToken cancellationToken)
    {
        string owners = origin.HeldBack is [_, ..] options ? $" of {options}" : "";
        string rejections = string.Join('\n', origin.DescribeOlderRejections(RolloutText.LabelOf))
            + $"\nTo find the invalid keys{owners}, use 'config history' on each root that the application reads. {RolloutText.StartRisk}";
        if (undoIfRejected && commit.Changes.Count > 0)
        {
            await UndoAsync(rejections, cancellationToken);
            call.Output.Note("This change was rolled back, because --rollback-if-rejected also applies to an older rejection.");
        }
        else
        {
            call.Output.Note(origin.DescribeChange());
        }

        return Report(ExitCodes.CheckFailed, rejections);
    }

    private async Task<int> HandleRejectionAsync(string summary, RootStatus status, CancellationToken cancellationToken)
    {
        if (commit.Revision > 1 && !status.Instances.Any(static instance => instance is { State: RolloutState.Rejected, LastGoodZxid: not null }))
            call.Output.Note("No instance knows the last good revision. If an earlier change was rejected too, choose one from 'config history'.");

        string consequence = $"{status.DescribeEffect()} {RolloutText.StartRisk}";
        if (!undoIfRejected && !await OfferUndoAsync(consequence, cancellationToken))
        {
            string remedy = await new UndoAdvice(call, store).ForRevisionAsync(commit.Revision, cancellationToken);
            return Report(ExitCodes.CheckFailed, $"{summary} The change is stored. {consequence} {remedy}");
        }

        await UndoAsync(summary, cancellationToken);
        throw new CliException(ExitCodes.CheckFailed, $"{summary} The change was rolled back.");
    }

    private async Task UndoAsync(string summary, CancellationToken cancellationToken)
    {
        try
        {
            ConfigurationCommit undo = await store.Writer.UndoAsync(commit, "Undo a change that an instance rejected", cancellationToken);
            await store.DescribeAsync(undo, "Restored", cancellationToken);
        }
        catch (Exception e) when (e is CoordinationException or TimeoutException or InvalidDataException)
        {
            throw new CliException(CliException.CodeOf(e), $"{summary} The change is stored, and its rollback failed. {e.Message}", e);
        }
    }

    private async Task<bool> OfferUndoAsync(string consequence, CancellationToken cancellationToken)
    {
        bool wantsNoQuestions = call.Json || (call.Parsed.CommandResult.Command is CliCommand { Yes: { } yes } && call.Get(yes));
        if (wantsNoQuestions || call.Terminal is not { IsInputTerminal: true, IsOutputTerminal: true, IsErrorTerminal: true })
            return false;

        call.Output.Prompt($"{consequence} Undo the change? [y/N] ");
        string? answer = await call.Terminal.ReadLineAsync(hidden: false, cancellationToken);
        return answer?.Trim().ToUpperInvariant() is "Y" or "YES";
    }

    private int Report(int exitCodeWithWait, string problem)
    {
        if (wait is not null)
            throw new CliException(exitCodeWithWait, problem);

        call.Output.Warning(problem);
        return ExitCodes.Success;
    }
}
