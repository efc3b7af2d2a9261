using System.Globalization;
using System.Text.Json.Nodes;
using Coordination.Protocol;
using Microsoft.AspNetCore.Http;

namespace Coordination.Dashboard;

/// <summary>The parameters of a view. Equal requests share one read.</summary>
/// <param name="View">The name of the view.</param>
/// <param name="Path">The znode to show, or null for the view's default.</param>
/// <param name="Filter">Text that the listed names must contain.</param>
/// <param name="Page">The page of the list, starting at 1.</param>
/// <param name="Search">The search to run.</param>
/// <param name="Item">The revision, the job, or the key within an <c>:extra-keys</c> znode to show, or null.</param>
internal sealed record ViewRequest(string View, ZnodePath? Path, string Filter, int Page, SearchTerms Search, string? Item)
{
    public const int PageSize = 50;

    /// <summary>The root of the selected application, or <c>/</c> for all. Paths in requests and views include it.</summary>
    public ZnodePath App { get; init; }

    /// <summary>The order of the list, or empty for its default.</summary>
    public string Sort { get; init; } = "";

    /// <summary>Whether the viewer asked for values that may be secrets.</summary>
    public bool Reveal { get; init; }

    public static ViewRequest From(HttpRequest request)
    {
        string Query(string name) => request.Query[name].ToString();

        return new(
            request.RouteValues["view"] as string ?? "",
            Query("path") is { Length: > 0 } path ? ParsePath(path) : (ZnodePath?)null,
            Query("filter"),
            int.TryParse(Query("page"), NumberStyles.None, CultureInfo.InvariantCulture, out int page) ? page : 1,
            new(Query("text"), Query("values") == "true", Query("run")),
            request.Query.ContainsKey("item") ? Query("item") : null)
        {
            App = Query("app") is { Length: > 0 } app ? ParsePath(app) : ZnodePath.Root,
            Sort = Query("sort"),
            Reveal = Query("reveal") == "true",
        };
    }

    public static ZnodePath ParsePath(string? path) => ZnodePath.Violation(path) is { } reason
        ? throw new RequestRejectedException(StatusCodes.Status400BadRequest, $"The path is not valid: {reason}.")
        : new(path!);

    public bool Matches(string text) => text.Contains(Filter, StringComparison.OrdinalIgnoreCase);

    /// <summary>Returns the requested page, or the last one if the list has become shorter.</summary>
    public ListPage<T> PageOf<T>(IReadOnlyList<T> items)
    {
        int number = Math.Clamp(Page, 1, Math.Max(1, (items.Count + PageSize - 1) / PageSize));
        int start = (number - 1) * PageSize;
        return new([.. Enumerable.Range(start, Math.Min(PageSize, items.Count - start)).Select(i => items[i])], number, items.Count);
    }
}

/// <param name="InValues">Whether to search values as well as names.</param>
/// <param name="Run">A value that differs for each search, so that repeating a search does not return cached results.</param>
internal sealed record SearchTerms(string Text, bool InValues, string Run);

internal sealed record ListPage<T>(T[] Items, int Number, int Total)
{
    public JsonObject ToJson(Func<T, JsonNode> describe) => ToJson(Items.Select(describe));

    public JsonObject ToJson(IEnumerable<JsonNode> items) =>
        new() { ["total"] = Total, ["page"] = Number, ["pageSize"] = ViewRequest.PageSize, ["items"] = ViewJson.List(items) };
}
