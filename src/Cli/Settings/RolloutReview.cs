using Coordination.Client;
using Coordination.Dashboard;
using Coordination.Recipes;

namespace Coordination.Cli.Settings;

/// <summary>Reports what the running instances did with a stored change, and undoes a rejected one on request.</summary>
/// <param name="wait">The value of <c>--wait</c>. Without it, the wait is brief and a stored change counts as a success.</param>
internal sealed class RolloutReview(Invocation call, SettingStore store, ConfigurationCommit commit, TimeSpan? wait, bool undoIfRejected)
{
    private const string Consequence = "Running instances keep their last valid options, but a new instance can fail to start without a fallback file.";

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

        foreach (ConfigurationInstance instance in instances.Where(static instance => instance.State != RolloutState.Applied))
            call.Output.Note(RolloutText.Describe(instance));
        store.Warn(RolloutText.WarningsOf(instances));
        RootStatus status = new RootStatus(store.Writer.Root, instances).After(commit);
        RolloutText.NoteUncheckedKeys(call, status);

        string summary = RolloutText.Summarize(status.Instances);
        if (instances.Any(static instance => instance.State == RolloutState.Rejected))
            return await HandleRejectionAsync(summary, instances, cancellationToken);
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

    /// <summary>Names the last revision that every instance could use, or returns null if it is unknown or directly precedes this change.</summary>
    private async Task<string?> AdviseOnEarlierChangesAsync(long good, CancellationToken cancellationToken)
    {
        try
        {
            ConfigurationRevision? firstBad = (await store.Writer.GetHistoryAsync(cancellationToken)).LastOrDefault(revision => revision.Zxid > good);
            return firstBad is null || firstBad.Number >= commit.Revision
                ? null
                : $"An earlier change was rejected too. To return to the last good revision, run: {UndoText.CommandOf(call, store.Source, firstBad.Number - 1)}";
        }
        catch (Exception e) when (e is CoordinationException or TimeoutException or InvalidDataException)
        {
            return null;
        }
    }

    private async Task<int> HandleRejectionAsync(string summary, IReadOnlyList<ConfigurationInstance> instances, CancellationToken cancellationToken)
    {
        long? lastGood = instances.Where(static instance => instance.State == RolloutState.Rejected).Min(static instance => instance.LastGoodZxid);
        string? earlier = lastGood is { } good ? await AdviseOnEarlierChangesAsync(good, cancellationToken) : null;
        if (lastGood is null && commit.Revision > 1)
            call.Output.Note("No instance knows the last good revision. If an earlier change was rejected too, choose one from 'config history'.");

        if (commit.Changes.Count == 0)
            return Report(ExitCodes.CheckFailed, $"{summary} {Consequence} {earlier}".TrimEnd());
        if (!undoIfRejected && !await OfferUndoAsync(cancellationToken))
        {
            string advice = commit.Revision is { } revision
                ? $"To undo it, run: {UndoText.CommandOf(call, store.Source, revision - 1)}"
                : "It is not in the history, so undo it with 'config set'.";
            return Report(ExitCodes.CheckFailed, $"{summary} The change is stored. {Consequence} {earlier ?? advice}");
        }

        try
        {
            ConfigurationCommit undo = await store.Writer.UndoAsync(commit, "Undo a change that an instance rejected", cancellationToken);
            await store.DescribeAsync(undo, "Restored", cancellationToken);
        }
        catch (Exception e) when (e is CoordinationException or TimeoutException or InvalidDataException)
        {
            throw new CliException(CliException.CodeOf(e), $"{summary} The change is stored, and its rollback failed. {e.Message}", e);
        }

        throw new CliException(ExitCodes.CheckFailed, $"{summary} The change was rolled back. {earlier}".TrimEnd());
    }

    private async Task<bool> OfferUndoAsync(CancellationToken cancellationToken)
    {
        bool wantsNoQuestions = call.Json || (call.Parsed.CommandResult.Command is CliCommand { Yes: { } yes } && call.Get(yes));
        if (wantsNoQuestions || call.Terminal is not { IsInputTerminal: true, IsOutputTerminal: true, IsErrorTerminal: true })
            return false;

        call.Output.Prompt($"{Consequence} Undo the change? [y/N] ");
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
