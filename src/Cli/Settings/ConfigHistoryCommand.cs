using System.CommandLine;
using Coordination.Recipes;
using Coordination.Recipes.Doctor;

namespace Coordination.Cli.Settings;

internal sealed class ConfigHistoryCommand : ConfigCommand
{
    private readonly Argument<string?> _key = new("key")
    {
        Description = "List only the changes of this key or section.",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private readonly Option<bool> _purge = new("--purge")
    {
        Description = "Delete all revisions with their old values.",
        Arity = ArgumentArity.Zero,
    };

    public ConfigHistoryCommand()
        : base(
            "history",
            "List the last 50 changes, newest first.",
            "coordination config history --root /config/orders",
            "coordination config history Prices:Vat",
            "coordination config history --purge")
    {
        Add(_key);
        Add(_purge);
        AddYesOption();
    }

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        string? key = call.Get(_key);
        if (key is not null && call.Get(_purge))
            throw CliException.Usage("--purge deletes the history of all keys, so it cannot be combined with a key.");

        SettingStore store = await OpenAsync(call, cancellationToken);
        ConfigurationWriter writer = store.Writer;
        if (call.Get(_purge))
        {
            await call.ConfirmAsync($"Delete the history of {writer.Root}, so that no earlier change can be rolled back?", cancellationToken);
            int purged = await writer.PurgeHistoryAsync(cancellationToken);
            call.Output.Result(new { Purged = purged }, $"Purged {Formats.Count(purged, "revision")} of {writer.Root}.");
            if (purged == 0)
                await store.ReportMissingRootAsync(cancellationToken);
            return ExitCodes.Success;
        }

        // The result is not needed. Reading the configuration prints its warnings, if it has any.
        await store.ReadStoredAsync(cancellationToken);
        IReadOnlyList<ConfigurationRevision> revisions = await writer.GetHistoryAsync(cancellationToken);
        Dictionary<long, UndoMark> undone = UndoneRevisions.Find(revisions, onlyOwnChange: true);
        if (key is not null)
            revisions = [.. revisions.Where(revision => Lists(revision, key) || IsPossibleMatch(revision, key))];
        if (call.Json)
        {
            call.Output.Json(revisions.Select(revision => new
            {
                Revision = revision.Number,
                revision.Kind,
                Time = TimeOf(revision),
                revision.Author,
                revision.Message,
                revision.Keys,
                revision.KeyCount,
                PossibleMatch = IsPossibleMatch(revision, key),
                UndoneBy = undone.GetValueOrDefault(revision.Number)?.By,
                Rejected = undone.GetValueOrDefault(revision.Number)?.WasRejected == true,
            }));
        }
        else if (revisions.Count > 0)
        {
            call.Output.Table(["REVISION", "TIME", "AUTHOR", "KEYS", "MESSAGE"], revisions.Select(IReadOnlyList<string?> (revision) =>
                [Invariant($"{revision.Number}"), TimeOf(revision), revision.Author, KeysOf(revision, key), MessageOf(revision, undone)]));
        }

        if (revisions.Count == 0)
        {
            call.Output.Note(key is null ? $"No change is recorded for {writer.Root}." : $"The history of {writer.Root} has no change of '{key}'.");
            if (await RootStatus.FindHistoriesUnderAsync(store.Client, writer.Root, [writer.Root], cancellationToken) is { Count: > 0 } nested)
                call.Output.Note($"Each root under it has its own history. Pass one with --root: {WorkFindings.Some(nested.Select(static root => root.Value))}.");
            await store.ReportMissingRootAsync(cancellationToken);
        }

        return ExitCodes.Success;
    }

    private static string? TimeOf(ConfigurationRevision revision) => revision.Time is { } time ? Formats.Time(time) : null;

    private static bool Lists(ConfigurationRevision revision, string key) => revision.Keys.Any(listed => SettingKeys.IsAtOrUnder(listed, key));

    /// <summary>Whether a revision does not list the key, but has changed keys that it does not list.</summary>
    private static bool IsPossibleMatch(ConfigurationRevision revision, string? key) =>
        key is not null && !Lists(revision, key) && (revision.Kind == ConfigurationRevisionKind.Gap || revision.KeyCount > revision.Keys.Count);

    private static string KeysOf(ConfigurationRevision revision, string? key)
    {
        IEnumerable<string> shown = revision.Keys.OrderByDescending(listed => SettingKeys.IsAtOrUnder(listed, key)).Take(3);
        string keys = string.Join(", ", shown) + (revision.KeyCount > 3 ? Invariant($" and {revision.KeyCount - 3:N0} more") : "");
        return IsPossibleMatch(revision, key) ? $"(possible match) {keys}".TrimEnd() : keys;
    }

    private static string? MessageOf(ConfigurationRevision revision, Dictionary<long, UndoMark> undone) => undone.TryGetValue(revision.Number, out UndoMark? mark)
        ? Invariant($"{MessageOf(revision)} ({(mark.WasRejected ? "rejected, " : "")}undone by revision {mark.By})").TrimStart()
        : MessageOf(revision);

    private static string? MessageOf(ConfigurationRevision revision) => revision.Kind switch
    {
        ConfigurationRevisionKind.Gap => "(gap: writes that are not recorded)",
        ConfigurationRevisionKind.Start => "(start of the history)",
        _ => revision.Message,
    };
}
