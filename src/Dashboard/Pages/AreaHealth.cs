using System.Text.Json.Nodes;

namespace Coordination.Dashboard;

/// <summary>A problem that a health check found.</summary>
/// <param name="Subject">The affected server, lock, service, job or configuration root.</param>
/// <param name="IsSevere">Whether the subject has failed, rather than being slow or degraded.</param>
internal sealed record Problem(string Subject, string Text, bool IsSevere)
{
    /// <summary>The <c>path</c> parameter for the link to the details page, or null.</summary>
    public string? Path { get; init; }

    /// <summary>The <c>item</c> parameter for the link to the details page, or null.</summary>
    public string? Item { get; init; }

    /// <summary>When the problem began, or null if that is not known.</summary>
    public DateTimeOffset? Since { get; init; }
}

/// <summary>The outcome of one health check.</summary>
/// <param name="IsChecked">Whether the check has finished.</param>
/// <param name="Note">A description of anything that the check had to skip, or null.</param>
internal sealed record AreaHealth(string Summary, IReadOnlyList<Problem> Problems, bool IsChecked = true, string? Note = null)
{
    private const int MaxListed = 10;

    /// <summary>Why a part of the check failed, or null.</summary>
    public string? Error { get; init; }

    public JsonObject ToJson() => new()
    {
        ["summary"] = Summary,
        ["isChecked"] = IsChecked && Error is null,
        ["error"] = Error,
        ["note"] = Note,
        ["total"] = Problems.Count,
        ["problems"] = ViewJson.List(Problems.OrderByDescending(static problem => problem.IsSevere)
            .ThenBy(static problem => problem.Since ?? DateTimeOffset.MaxValue)
            .Take(MaxListed)
            .Select(static problem => new JsonObject
            {
                ["subject"] = ViewJson.Clip(problem.Subject),
                ["text"] = problem.Text,
                ["isSevere"] = problem.IsSevere,
                ["path"] = problem.Path,
                ["item"] = problem.Item,
                ["since"] = problem.Since?.ToUnixTimeMilliseconds(),
            })),
    };
}
