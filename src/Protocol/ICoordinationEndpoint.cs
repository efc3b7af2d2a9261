namespace Coordination.Protocol;

/// <summary>
/// Represents an in-process server that a client can connect to. The embedded server registers this interface for dependency injection, and
/// a client without a connection string resolves it, so neither package has to reference the other.
/// </summary>
public interface ICoordinationEndpoint
{
    /// <summary>Gets a task that completes when the server is accepting requests, or faults if the server fails to start.</summary>
    Task Ready { get; }

    /// <summary>Gets the connection string of the server, for example <c>127.0.0.1:2181</c>.</summary>
    /// <exception cref="InvalidOperationException">The server is not <see cref="Ready"/> yet.</exception>
    string ConnectionString { get; }

    /// <summary>Gets a value indicating whether the server discards its data when it is disposed, as a test's server does.</summary>
    bool IsTemporary { get; }

    /// <summary>
    /// Starts the server now if it is waiting for the host to start. A client calls this method on first use, which can be before the host
    /// starts. <see cref="Ready"/> reports the result.
    /// </summary>
    void EnsureStarted();

    /// <summary>
    /// Registers a client before it connects. When the server stops because the process is exiting, it disposes the registered clients
    /// first, so that their sessions close gracefully.
    /// </summary>
    /// <param name="client">The client. Other code can also dispose it, earlier or concurrently.</param>
    void Attach(IAsyncDisposable client);
}
