namespace Coordination.Protocol;

/// <summary>The server of <c>AddCoordinationServer</c>, as the clients in its host see it. Their quorum may depend on it.</summary>
internal interface IHostedServer
{
    bool StartsEarly { get; }

    /// <summary>Says why the server has not started, for a client that cannot connect. Null once it has started.</summary>
    string? StartProblem { get; }

    /// <summary>Starts the server and waits for it, if it was registered to start early. A failure is left for <see cref="StartAsync"/> to throw.</summary>
    void StartIfEarly();

    /// <summary>Starts the server, or waits for the start in progress. It does not wait for a quorum.</summary>
    Task StartAsync(CancellationToken cancellationToken);
}
