using Coordination.Client;

namespace Coordination.Recipes.Doctor;

/// <summary>Which rejected changes are undone.</summary>
internal enum UndoRule
{
    /// <summary>Those that an instance cannot convert or validate, unless they are themselves a revert or a rollback.</summary>
    Invalid,

    Rejected,
    None,
}

/// <summary>Waits for the instances after a change by the tool or the dashboard, and undoes the change if the rule says so.</summary>
internal sealed class ChangeReview
{
    /// <summary>How long a writer waits by default. The wait ends as soon as every instance has answered.</summary>
    public static readonly TimeSpan BriefWait = TimeSpan.FromSeconds(3);

    private readonly ConfigurationWriter _writer;
    private readonly ConfigurationRollout _rollout;
    private readonly ConfigurationCommit _commit;

    private ChangeReview(ConfigurationWriter writer, ConfigurationRollout rollout, ConfigurationCommit commit, RootStatus status) =>
        (_writer, _rollout, _commit, Status, Origin) = (writer, rollout, commit, status, new(commit, status.Instances));

    /// <summary>What the instances reported before any undo.</summary>
    public RootStatus Status { get; }

    public RejectionOrigin Origin { get; }

    /// <summary>The change that undid the reviewed one, or null.</summary>
    public ConfigurationCommit? Undo { get; private set; }

    public Exception? UndoError { get; private set; }

    /// <summary>Says why the undo failed, or is null.</summary>
    public string? UndoProblem => UndoError switch
    {
        null => null,
        OutcomeUnknownException => $"The change may still be stored, because the outcome of its undo is unknown. {UndoError.Message}",
        _ => $"The change is stored, and could not be undone. {UndoError.Message}",
    };

    public static async Task<ChangeReview> RunAsync(
        ConfigurationWriter writer, ConfigurationRollout rollout, ConfigurationCommit commit, TimeSpan wait, UndoRule rule, CancellationToken cancellationToken)
    {
        RootStatus status = await RootStatus.ReadAsync(writer.Root, () => rollout.WaitAsync(wait, cancellationToken));
        var review = new ChangeReview(writer, rollout, commit, status.After(commit));
        bool undoes = rule switch
        {
            // Only a revert and a rollback have a default message.
            UndoRule.Invalid => review.Origin.IsInvalid && commit.Plan.DefaultMessage is null,
            UndoRule.Rejected => status.Count(RolloutState.Rejected) > 0 && commit.Changes.Count > 0,
            _ => false,
        };
        if (undoes)
            await review.UndoAsync();
        return review;
    }

    /// <summary>Takes no token, because an interruption would leave the rejected values stored. It never overwrites a later change.</summary>
    public async Task UndoAsync()
    {
        try
        {
            Undo = await _writer.CommitUndoAsync(_commit, UndoneRevisions.AfterRejection, wasRejected: true, CancellationToken.None);
        }
        catch (Exception e) when (e is CoordinationException or TimeoutException or InvalidDataException)
        {
            UndoError = e;
            return;
        }

        // The next change would otherwise take the outdated reports for an older rejection. Do not wait twice for a silent instance.
        if (Status.Count(RolloutState.Unknown) == 0)
            await RootStatus.ReadAsync(_writer.Root, () => _rollout.WaitAsync(BriefWait, CancellationToken.None));
    }
}
