using Coordination.Cli.Znodes;
using Coordination.Client;
using Coordination.Recipes;

namespace Coordination.Cli.Settings;

/// <summary>Chooses the command that undoes a rejected change and as little else as possible.</summary>
internal sealed class UndoAdvice(Invocation call, SettingStore store)
{
    /// <summary>Returns null unless a rejection may precede the commit. Its cause can be in any root, so no revision is named.</summary>
    public static string? ForEarlierRejection(ConfigurationCommit commit, ConfigurationInstance[] rejecting)
    {
        bool isEarlier = commit.Changes.Count == 0 || Array.Exists(rejecting, static instance => instance.RejectedBefore);

        // An instance can report late, for example when it first reads the invalid options.
        if (!isEarlier && !Array.Exists(rejecting, instance => instance.LastGoodZxid < commit.Plan.Before.Zxid))
            return null;

        string[] options = [.. rejecting.SelectMany(static instance => instance.HeldBack).Distinct(StringComparer.Ordinal)];
        string owners = options is [] ? "" : $" of {ZnodeOptions.Some(options)}";
        string start = isEarlier
            ? "The rejection began before this change, so undoing the change does not end it."
            : "The rejection may have begun before this change, because an instance has not accepted the previous one either.";
        return $"{start} To find the invalid keys{owners}, use 'config history' on each root that the application reads.";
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
