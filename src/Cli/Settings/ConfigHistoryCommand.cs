using System.CommandLine;
using Coordination.Recipes;

namespace Coordination.Cli.Settings;

internal sealed class ConfigHistoryCommand : ConfigCommand
{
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
            "coordination config history --purge")
    {
        Add(_purge);
        AddYesOption();
    }

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        SettingStore store = await OpenAsync(call, cancellationToken);
        ConfigurationWriter writer = store.Writer;
        if (call.Get(_purge))
        {
            await call.ConfirmAsync($"Delete the history of {writer.Root}, so that no earlier change can be rolled back?", cancellationToken);
            int purged = await writer.PurgeHistoryAsync(cancellationToken);
            call.Output.Result(new { Purged = purged }, $"Purged {Formats.Count(purged, "revision")} of {writer.Root}.");
            return ExitCodes.Success;
        }

        // The result is not needed. Reading the configuration prints its warnings, if it has any.
        await store.ReadStoredAsync(cancellationToken);
        IReadOnlyList<ConfigurationRevision> revisions = await writer.GetHistoryAsync(cancellationToken);
        if (call.Json)
        {
            call.Output.Json(revisions.Select(static revision =>
                new { Revision = revision.Number, revision.Kind, Time = TimeOf(revision), revision.Author, revision.Message, revision.Keys, revision.KeyCount }));
        }
        else if (revisions.Count > 0)
        {
            call.Output.Table(["REVISION", "TIME", "AUTHOR", "KEYS", "MESSAGE"], revisions.Select(static IReadOnlyList<string?> (revision) =>
                [Invariant($"{revision.Number}"), TimeOf(revision), revision.Author, KeysOf(revision), MessageOf(revision)]));
        }

        if (revisions.Count == 0)
            call.Output.Note($"No change is recorded for {writer.Root}.");
        return ExitCodes.Success;
    }

    private static string? TimeOf(ConfigurationRevision revision) => revision.Time is { } time ? Formats.Time(time) : null;

    private static string KeysOf(ConfigurationRevision revision) =>
        string.Join(", ", revision.Keys.Take(3)) + (revision.KeyCount > 3 ? Invariant($" and {revision.KeyCount - 3:N0} more") : "");

    private static string? MessageOf(ConfigurationRevision revision) => revision.Kind switch
    {
        ConfigurationRevisionKind.Gap => "(gap: writes that are not recorded)",
        ConfigurationRevisionKind.Start => "(start of the history)",
        _ => revision.Message,
    };
}
