using Coordination.Cli.Znodes;
using Coordination.Client;
using Coordination.Recipes;

namespace Coordination.Cli.Settings;

/// <summary>Chooses the command that undoes a rejected change and as little else as possible.</summary>
internal sealed class UndoAdvice(Invocation call, SettingStore store)
{
    /// <summary>Advises on the first change after the last good zxid. Returns null unless that change is known to precede the commit.</summary>
    public async Task<string?> ForEarlierChangeAsync(ConfigurationCommit commit, long? lastGood, CancellationToken cancellationToken)
    {
        IReadOnlyList<ConfigurationRevision> history = await TryAsync(() => store.Writer.GetHistoryAsync(cancellationToken)) ?? [];
        if (history.LastOrDefault(revision => revision.Zxid > lastGood) is not { } first || first.Number >= commit.Revision)
            return null;

        // The cause can also be a write that has no record, or whose record has been deleted.
        ConfigurationRevision previous = history.First(revision => revision.Number < first.Number);
        string doubt = previous.Kind == ConfigurationRevisionKind.Change || previous.Number == 0 ? "" : ", or with an earlier write that is not in the history";
        return Invariant($"The rejection began with revision {first.Number} ({ZnodeOptions.Some([.. first.Keys])}){doubt}. ")
            + await ForRevisionAsync(first.Number, cancellationToken);
    }

    public async Task<string> ForRevisionAsync(long? revision, CancellationToken cancellationToken)
    {
        if (revision is not { } number)
            return "It is not in the history, so undo it with 'config set'.";

        ConfigurationWriter writer = store.Writer;
        if (await TryAsync(async () => await writer.CheckAsync(await writer.PlanRevertAsync(number, cancellationToken), cancellationToken)) is not null)
            return Invariant($"To undo only revision {number}, run: {UndoText.CommandOf(call, store.Source, "revert", number)}");
        if (await TryAsync(() => writer.PlanRollbackAsync(number - 1, force: true, cancellationToken)) is not { } rollback)
            return "Correct the value with 'config set'.";

        return Invariant($"Revision {number} cannot be reverted alone, so correct the value with 'config set', or roll back. ")
            + $"The rollback undoes {Formats.Count(rollback.UndoneChangeCount, "change")}{(rollback.CrossesGap ? " and needs --force" : "")}. "
            + $"To roll back, run: {UndoText.CommandOf(call, store.Source, "rollback", number - 1)}";
    }

    /// <summary>A failure to give advice must not hide the rejection.</summary>
    private static async Task<T?> TryAsync<T>(Func<Task<T>> read)
        where T : class
    {
        try
        {
            return await read();
        }
        catch (Exception e) when (e is CoordinationException or TimeoutException or InvalidDataException)
        {
            return null;
        }
    }
}
