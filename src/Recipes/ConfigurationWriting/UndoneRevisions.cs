using System.Globalization;

namespace Coordination.Recipes;

/// <summary>Finds the revisions whose values were undone.</summary>
/// <remarks>Versions before 0.12.0 record an undo only in its default message, so these texts are stored data.</remarks>
internal static class UndoneRevisions
{
    public const string AfterRejection = "Undo a change that an instance rejected";

    // A revision's number follows each of these.
    public const string Undo = "Undo revision ";
    public const string Revert = "Revert revision ";
    public const string RollBack = "Roll back to revision ";

    /// <summary>Maps the number of each revision that has the values of an undone change to the revision that undid the change.</summary>
    /// <param name="revisions">The history, newest first.</param>
    /// <param name="onlyOwnChange">Whether to omit a revision that kept an undone change of an earlier one, but whose own change remains.</param>
    public static Dictionary<long, UndoMark> Find(IReadOnlyList<ConfigurationRevision> revisions, bool onlyOwnChange = false)
    {
        Dictionary<long, UndoMark> undone = [];
        foreach (ConfigurationRevision later in revisions.Reverse())
        {
            // A return to undone values does not make the revisions in between suspect.
            if ((later.Undo ?? FromMessage(later, revisions)) is not { } undo || (undo.IsRollback && undone.ContainsKey(undo.First - 1)))
                continue;

            long end = onlyOwnChange && !undo.IsRollback ? undo.First + 1 : later.Number;
            foreach (ConfigurationRevision revision in revisions.Where(revision => revision.Number >= undo.First && revision.Number < end))
                undone.TryAdd(revision.Number, new(later.Number, undo.WasRejected));
        }

        return undone;
    }

    private static HistoryUndo? FromMessage(ConfigurationRevision undo, IReadOnlyList<ConfigurationRevision> revisions)
    {
        if (undo.Message == AfterRejection)
        {
            // Another writer's change can come between a rejected change and its undo, which has the same keys.
            ConfigurationRevision? rejected = revisions.FirstOrDefault(change => change.Number < undo.Number && change.Keys.Intersect(undo.Keys).Any());
            return new(rejected?.Number ?? undo.Number - 1, WasRejected: true);
        }

        return NumberAfter(RollBack, undo.Message) is { } target ? new(target + 1, IsRollback: true)
            : (NumberAfter(Undo, undo.Message) ?? NumberAfter(Revert, undo.Message)) is { } first ? new(first)
            : null;
    }

    private static long? NumberAfter(string prefix, string? message) => message?.StartsWith(prefix, StringComparison.Ordinal) == true
        && uint.TryParse(message.AsSpan(prefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out uint number) ? number : null;
}

/// <param name="By">The revision that undid the change.</param>
internal sealed record UndoMark(long By, bool WasRejected);
