using System.Globalization;
using System.Text.Json.Nodes;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Recipes.Doctor;
using Microsoft.AspNetCore.Http;

namespace Coordination.Dashboard;

/// <summary>Builds the views that list a configuration's revisions and preview a rollback to one of them.</summary>
internal sealed class HistoryViews(ICoordinationClient client, ApplicationScans applications, ZnodePath configurationPath)
{
    private const int MaxChanges = 500;

    public async Task<JsonObject?> HistoryAsync(ViewRequest request, CancellationToken cancellationToken)
    {
        ZnodePath page = PageOf(request);
        if (await applications.Under(page).GetAsync(cancellationToken) is not { } chroots)
            return null;

        // A page also lists the keys of the roots under it, and each of those has its own history.
        SortedSet<ZnodePath> nested = await RootStatus.FindHistoriesUnderAsync(client, page, chroots.Items, cancellationToken);
        ConfigurationTarget? shown = await ConfigurationTarget.FindAsync(client, page, user: "", cancellationToken);
        if (shown is null && nested.Count <= 1)
            shown = await ConfigurationTarget.OfPageAsync(client, nested.FirstOrDefault(page), user: "", cancellationToken);
        ZnodePath root = shown?.Writer.Root ?? page;
        IReadOnlyList<ConfigurationRevision> revisions = shown is null ? [] : await shown.Writer.GetHistoryAsync(cancellationToken);
        Dictionary<long, UndoMark> undone = UndoneRevisions.Find(revisions);
        return new()
        {
            ["path"] = root.Value,
            ["scan"] = ViewJson.Progress(chroots),
            ["nested"] = ViewJson.List(nested.Where(other => other != root).Select(static other => (JsonNode)other.Value)),
            ["revisions"] = ViewJson.List(revisions.Select(revision => new JsonObject
            {
                ["number"] = revision.Number,
                ["kind"] = revision.Kind.ToString().ToLowerInvariant(),
                ["time"] = revision.Time?.ToUnixTimeMilliseconds(),
                ["author"] = revision.Author,
                ["message"] = revision.Message,
                ["keys"] = ViewJson.List(revision.Keys.Select(static key => (JsonNode)ViewJson.Clip(key))),
                ["keyCount"] = revision.KeyCount,
                ["undoneBy"] = undone.GetValueOrDefault(revision.Number)?.By,
                ["isRejected"] = undone.GetValueOrDefault(revision.Number)?.WasRejected == true,
            })),
        };
    }

    public async Task<JsonObject?> RevisionAsync(ViewRequest request, CancellationToken cancellationToken)
    {
        if (!long.TryParse(request.Item, NumberStyles.None, CultureInfo.InvariantCulture, out long revision))
            throw new RequestRejectedException(StatusCodes.Status400BadRequest, "The revision must be a number.");

        ConfigurationTarget target = await ConfigurationTarget.OfPageAsync(client, PageOf(request), user: "", cancellationToken);
        ConfigurationPlan plan = await target.Writer.PlanRollbackAsync(revision, force: true, cancellationToken);
        ConfigurationKeyChange[] changes = [.. plan.Changes.SelectMany(Expand)];
        return new()
        {
            ["seen"] = ViewJson.Hex(plan.Before.Zxid),
            ["crossesGap"] = plan.CrossesGap,
            ["total"] = changes.Length,
            ["changes"] = ViewJson.List(changes.Take(MaxChanges).Select(change => new JsonObject
            {
                ["before"] = change.Change == ConfigurationChangeKind.Added ? null : Line(change.Key, change.OldValue, request.Reveal),
                ["after"] = change.Change == ConfigurationChangeKind.Removed ? null : Line(change.Key, change.NewValue, request.Reveal),
            })),
        };
    }

    /// <summary>Expands a change to a JSON document into one change per key, so that secrets can be hidden key by key.</summary>
    private static IEnumerable<ConfigurationKeyChange> Expand(ConfigurationKeyChange change) =>
        ValueCheck.KeysOf(change.OldValue ?? "{}") is { } before && ValueCheck.KeysOf(change.NewValue ?? "{}") is { } after
        && ConfigurationKeyChange.Between(before, after) is { Count: > 0 } inner
            ? inner.Select(part => part with { Key = $"{change.Key}:{part.Key}" })
            : [change];

    private static string Line(string key, string? value, bool reveal) =>
        $"{ViewJson.Clip(key)} = {(value is null ? "(null)" : !reveal && Secrets.MayBeSecret(key, value) ? "(hidden)" : ViewJson.Clip(value))}";

    private ZnodePath PageOf(ViewRequest request) => request.Path ?? ApplicationMap.Join(request.App, configurationPath);
}
