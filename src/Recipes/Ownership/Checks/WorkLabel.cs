namespace Coordination.Recipes;

/// <summary>
/// Names the HTTP request in which a lock is requested. The label also flows into work that outlasts the request, and the web server reuses
/// a request's objects. So disposal waits for a read in progress, and prevents later ones. Thread-safe.
/// </summary>
internal sealed class WorkLabel(Func<object, WorkMarker?> read, object request) : IDisposable
{
    private static readonly AsyncLocal<WorkLabel?> Scope = new();

    private readonly Lock _gate = new();
    private object? _request = request;

    public static WorkMarker? Current => Scope.Value?.Read();

    /// <summary>Begins a scope for the rest of the calling async method. The request is read only when a lock is requested.</summary>
    public static WorkLabel Enter(Func<object, WorkMarker?> read, object request) => Scope.Value = new(read, request);

    public void Dispose()
    {
        lock (_gate)
            _request = null;
    }

    private WorkMarker? Read()
    {
        lock (_gate)
            return _request is null ? null : read(_request);
    }
}
