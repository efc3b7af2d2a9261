namespace Coordination.Recipes;

/// <summary>Changes configuration keys. <c>AddConfiguration</c> registers a writer for its path, and tests can substitute it.</summary>
/// <remarks>
/// If a client has several sources, the writer changes the last one, which overrides the others. A call returns when the change is stored,
/// so the next request to this instance can still see the old values. To wait until they are replaced, use <see cref="ConfigurationRollout"/>.
/// </remarks>
public interface IConfigurationWriter
{
    /// <inheritdoc cref="ConfigurationWriter.SetAsync"/>
    Task<ConfigurationCommit> SetAsync(string key, string? value, string? message = null, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="ConfigurationWriter.RemoveAsync"/>
    Task<ConfigurationCommit> RemoveAsync(string key, string? message = null, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="ConfigurationWriter.ImportAsync"/>
    Task<ConfigurationCommit> ImportAsync(string json, string? message = null, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="ConfigurationWriter.UndoAsync"/>
    Task<ConfigurationCommit> UndoAsync(ConfigurationCommit commit, string? message = null, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="ConfigurationWriter.GetHistoryAsync"/>
    Task<IReadOnlyList<ConfigurationRevision>> GetHistoryAsync(CancellationToken cancellationToken = default);
}
