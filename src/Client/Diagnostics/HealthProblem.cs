using System.Collections.Concurrent;
using System.Runtime.CompilerServices;

namespace Coordination.Client;

/// <summary>Degrades a client's health check while a recipe cannot do its work. All members are thread-safe.</summary>
public sealed class HealthProblem : IDisposable
{
    private static readonly ConditionalWeakTable<object, ConcurrentDictionary<HealthProblem, string>> ByClient = [];

    private readonly ICoordinationClient _client;
    private readonly Lock _gate = new();
    private ConcurrentDictionary<HealthProblem, string>? _reported;
    private bool _isDisposed;

    /// <summary>Initializes a problem that is not reported yet.</summary>
    /// <param name="client">The client whose health check shows the problem.</param>
    public HealthProblem(ICoordinationClient client)
    {
        ArgumentNullException.ThrowIfNull(client);
        _client = client;
    }

    /// <summary>Reports the problem, or replaces its description.</summary>
    /// <param name="description">A sentence that says what does not work. Omit secrets, because health endpoints are often public.</param>
    /// <returns><see langword="true"/> if the description is new. Use the result to log a repeated failure only once.</returns>
    public bool Report(string description)
    {
        ArgumentException.ThrowIfNullOrEmpty(description);
        lock (_gate)
        {
            if (_isDisposed)
                return false;

            _reported ??= ProblemsOf(_client);
            _reported.TryGetValue(this, out string? previous);
            _reported[this] = description;
            return description != previous;
        }
    }

    /// <summary>Removes the problem from the health check until it is reported again.</summary>
    public void Clear()
    {
        lock (_gate)
            _reported?.TryRemove(this, out _);
    }

    /// <summary>Clears the problem and ignores later reports.</summary>
    public void Dispose()
    {
        lock (_gate)
            _isDisposed = true;
        Clear();
    }

    internal static string[] Of(ICoordinationClient client) =>
        [.. ProblemsOf(client).Values.Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal)];

    // The session stream identifies a client even behind an application's decorator. A mock may have none.
    private static ConcurrentDictionary<HealthProblem, string> ProblemsOf(ICoordinationClient client) =>
        ByClient.GetValue((object?)client.SessionChanges ?? client, static _ => new());
}
