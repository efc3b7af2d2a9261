namespace Coordination.Recipes;

internal enum KeyUseState
{
    Unknown,
    Stored,
    Behind,
    Overridden,
    HeldBack,
    Local,
}

/// <summary>Which value of a key an instance uses. It contains only names and zxids.</summary>
/// <param name="Detail">The source that overrides the key, the options that hold it back, or the reason for another state.</param>
/// <param name="Zxid">Since when options have held the key back, or 0.</param>
internal sealed record KeyUse(KeyUseState State, string Detail = "", long Zxid = 0);

/// <summary>Answers from an instance's report what it does with a key.</summary>
/// <param name="stored">The keys of the instance's subtrees, or null if the instance has not processed their latest change.</param>
internal sealed class ReportedKeys(InstanceReport report, IEnumerable<ConfigurationValues>? stored)
{
    /// <summary>Whether a later source overrides a key, or its name is a misspelling of a property.</summary>
    public bool HasNoEffect(string key) => NotesOn(key).Any(static note => note.Kind is KeyNoteKind.Overridden or KeyNoteKind.Misspelled);

    public KeyUse UseOf(string key)
    {
        if (report.Notes is null)
            return new(KeyUseState.Unknown, Clean(report.Rejection) ?? "The instance is older than 0.12.0.");
        if (stored is null)
            return new(KeyUseState.Behind, Clean(report.Rejection) ?? "");

        // A source that rejects a change keeps all of its values, and names the changed keys unless the znodes are unusable.
        RejectionCause? ofSource = report.Causes?.FirstOrDefault(static cause => cause is { Options: "" });
        if (report.Rejection is { } rejection && report.HeldBack is not [_, ..]
            && ofSource?.Keys.Any(changed => KeySections.IsAtOrUnder(changed, key)) != false)
        {
            return new(KeyUseState.Behind, InstanceReport.Clean(rejection));
        }

        KeyNote[] notes = [.. NotesOn(key)];
        if (Of(KeyNoteKind.Overridden) is [var overridden, ..])
            return new(KeyUseState.Overridden, InstanceReport.Clean(overridden.By));
        if (Of(KeyNoteKind.HeldBack) is [_, ..] held)
            return new(KeyUseState.HeldBack, InstanceReport.Clean(string.Join(", ", held.Select(static note => note.By).Distinct(StringComparer.Ordinal))), held.Min(static note => note.Zxid));
        if (Of(KeyNoteKind.Undelivered) is [var undelivered, ..])
            return new(KeyUseState.Behind, InstanceReport.Clean(undelivered.By));
        if (report.OmitsNotes || ofSource?.Keys.Count >= InstanceReport.MaxChecked)
            return new(KeyUseState.Unknown, "The report is cut short.");
        if (stored.Any(values => values.Has(key)))
            return new(KeyUseState.Stored, Of(KeyNoteKind.Misspelled) is [] ? "It uses the stored value." : "The stored key matches no property of the options.");
        return Of(KeyNoteKind.Hidden) is [_, ..] || stored.Any(values => values.Drops(key))
            ? new(KeyUseState.Stored, "The stored configuration leaves it out, and hides any local value.")
            : new(KeyUseState.Local);

        KeyNote[] Of(KeyNoteKind kind) => Array.FindAll(notes, note => note.Kind == kind);
    }

    private static string? Clean(string? text) => text is null ? null : InstanceReport.Clean(text);

    private IEnumerable<KeyNote> NotesOn(string key) => report.Notes?.OfType<KeyNote>()
        .Where(note => note.Key.Length == 0 || KeySections.IsAtOrUnder(key, note.Key) || KeySections.IsAtOrUnder(note.Key, key)) ?? [];
}
