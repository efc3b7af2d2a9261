using System.Text.Json.Nodes;
using Coordination.Recipes.Doctor;

namespace Coordination.Dashboard;

/// <summary>The outcome of one health check.</summary>
/// <param name="IsChecked">Whether the check has finished.</param>
/// <param name="Note">A description of anything that the check had to skip, or null.</param>
internal sealed record AreaHealth(string Summary, IReadOnlyList<Finding> Problems, bool IsChecked = true, string? Note = null)
{
    private const int MaxListed = 10;

    /// <summary>Why a part of the check failed, or null.</summary>
    public string? Error { get; init; }

    /// <summary>Something that may help to find a fault, but is also true of healthy applications, or null.</summary>
    public string? Fact { get; init; }

    /// <summary>A label for a <see cref="Fact"/> that is no problem yet, but keeps the area from counting as healthy, or null.</summary>
    public string? Suspicion { get; init; }

    public JsonObject ToJson() => new()
    {
        ["summary"] = Summary,
        ["isChecked"] = IsChecked && Error is null,
        ["error"] = Error,
        ["note"] = Note,
        ["fact"] = Fact,
        ["suspicion"] = Suspicion,
        ["total"] = Problems.Count,
        ["problems"] = ViewJson.List(Problems.OrderByDescending(static problem => problem.Severity)
            .ThenByDescending(static problem => problem.Check == DeadlockFindings.Id) // A cycle can be the cause of older waits.
            .ThenBy(static problem => problem.Since ?? DateTimeOffset.MaxValue)
            .Take(MaxListed)
            .Select(static problem => new JsonObject
            {
                ["subject"] = ViewJson.Clip(problem.Subject),
                ["check"] = problem.Check,
                ["text"] = problem.ToString(),
                ["isSevere"] = problem.Severity == Severity.Error,
                ["path"] = problem.Path,
                ["item"] = problem.Item,
                ["since"] = problem.Since?.ToUnixTimeMilliseconds(),
            })),
    };
}
