namespace Coordination.Recipes.Inspection;

/// <summary>Provides options for <see cref="RecipeInspector.ScanAsync"/>.</summary>
public sealed record RecipeScanOptions
{
    /// <summary>
    /// Gets a value that indicates whether the scan looks for services. That requires reading the data of every znode that has no children.
    /// The default is <see langword="true"/>.
    /// </summary>
    public bool IncludeServices { get; init; } = true;

    /// <summary>
    /// Gets a value that indicates whether the scan fills <see cref="RecipeReport.Work"/>. It then also reads the failure reports of the
    /// chroots above its root. The default is <see langword="false"/>.
    /// </summary>
    public bool IncludeWork { get; init; }

    /// <summary>Gets an object that receives the number of znodes scanned so far.</summary>
    public IProgress<int>? Progress { get; init; }

    /// <summary>Reads the queues that the scan finds, or is null to leave them out.</summary>
    internal QueueSurvey? Queues { get; init; }
}
