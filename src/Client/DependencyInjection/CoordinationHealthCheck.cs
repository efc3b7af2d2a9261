using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Coordination.Client;

/// <summary>
/// Reports the state of one client and whether a quorum responds, because a server that has lost its quorum keeps its connections for a
/// while. The check connects a client that has not been used yet. <see cref="QuorumChecker"/> limits the load that frequent or concurrent
/// checks put on the ensemble. Every reported <see cref="HealthProblem"/> degrades the result.
/// </summary>
internal sealed class CoordinationHealthCheck(CoordinationClient client) : IHealthCheck
{
    private const int MaxConnections = 3;
    private const int MaxProblems = 10;

    private static readonly TimeSpan QuorumTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan BriefConnectTimeout = TimeSpan.FromMilliseconds(250);

    /// <inheritdoc/>
    public async Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        if (BuildTool.Current is { } tool)
            return HealthCheckResult.Degraded($"The client does not connect during {tool.Name}.");

        HealthCheckResult connection = await CheckConnectionAsync(context, cancellationToken);
        string[] problems = HealthProblem.Of(client);
        if (problems.Length == 0)
            return connection;

        string more = problems.Length > MaxProblems ? Invariant($" Problems not shown: {problems.Length - MaxProblems}.") : "";
        return new(
            connection.Status == HealthStatus.Healthy ? HealthStatus.Degraded : connection.Status,
            $"{connection.Description} {string.Join(' ', problems.Take(MaxProblems))}{more}",
            connection.Exception,
            connection.Data);
    }

    private async Task<HealthCheckResult> CheckConnectionAsync(HealthCheckContext context, CancellationToken cancellationToken)
    {
        if (client.State == SessionState.Connecting)
        {
            // A reported problem, such as a start without the stored configuration, means that the result cannot be healthy anyway.
            using CancellationTokenSource timeout = new(HealthProblem.Of(client).Length > 0 ? BriefConnectTimeout : Timeout.InfiniteTimeSpan, client.Time.Timeouts);
            using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
            try
            {
                await client.ConnectAsync(either.Token);
            }
            catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
            {
                // The session state below describes the failure.
            }
            catch (ConnectionUnavailableException e)
            {
                return new(context.Registration.FailureStatus, e.Message, e, Data());
            }
        }

        (SessionState state, QuorumCheckResult response) = await InspectAsync(cancellationToken);
        return state switch
        {
            SessionState.Connected when response == QuorumCheckResult.Late => HealthCheckResult.Degraded(
                Invariant($"Connected to {client.Session.Server}, but no quorum responded within {QuorumTimeout.TotalSeconds} s."), null, Data()),
            SessionState.Connected when response == QuorumCheckResult.Refused => HealthCheckResult.Degraded(
                $"Connected to {client.Session.Server}, but it rejected the quorum check: it is overloaded or its disk is full.",
                null, Data()),
            SessionState.Connected when response == QuorumCheckResult.Broken => HealthCheckResult.Degraded(
                $"Connected to {client.Session.Server}, but the connection keeps dropping. {client.Attempts}", null, Data()),
            SessionState.Connected when client.Session.HistoryWasReset => HealthCheckResult.Healthy(
                $"Connected to {client.Session.Server}. The server's data was replaced, and changes that this client saw are lost.",
                Data()),
            SessionState.Connected => HealthCheckResult.Healthy($"Connected to {client.Session.Server}.", Data()),
            SessionState.ConnectedReadOnly => HealthCheckResult.Degraded(
                $"Connected to {client.Session.Server} in read-only mode because the server has no quorum.", null, Data()),
            SessionState.Suspended => HealthCheckResult.Degraded(
                "The connection is lost, but the session may still be alive. " + client.Attempts, null, Data()),
            _ => new(context.Registration.FailureStatus, "The client has no session. " + client.Attempts, null, Data()),
        };
    }

    /// <summary>
    /// Checks whether a quorum responds. A lost connection does not prove that the quorum is lost, so the check is repeated on the next
    /// connection with a new timeout.
    /// </summary>
    /// <returns>The session state and the result, which is <see cref="QuorumCheckResult.Broken"/> if there is no connection.</returns>
    private async Task<(SessionState State, QuorumCheckResult Check)> InspectAsync(CancellationToken cancellationToken)
    {
        if (client.State is var before and not SessionState.Connected)
            return (before, QuorumCheckResult.Broken);

        for (int i = 0; i < MaxConnections; i++)
        {
            // Every connection gets a new SessionInfo before the state changes. If the object differs after the check, the client
            // reconnected.
            SessionInfo asked = client.Session;
            QuorumCheckResult response = await CheckAsync(cancellationToken);
            SessionState state = client.State;
            if (response == QuorumCheckResult.Succeeded || (response != QuorumCheckResult.Broken && ReferenceEquals(asked, client.Session)))
                return (state, response);
        }

        return (client.State, QuorumCheckResult.Broken);
    }

    private async Task<QuorumCheckResult> CheckAsync(CancellationToken cancellationToken)
    {
        try
        {
            return await client.Quorum.CheckAsync().WaitAsync(QuorumTimeout, client.Time.Timeouts, cancellationToken);
        }
        catch (TimeoutException)
        {
            return QuorumCheckResult.Late;
        }
    }

    private Dictionary<string, object> Data()
    {
        SessionInfo session = client.Session;
        return new(StringComparer.Ordinal)
        {
            ["session"] = $"0x{session.Id:x}",
            ["sessionAge"] = session.Id == 0 ? TimeSpan.Zero : client.SessionAge,
            ["server"] = session.Server?.ToString() ?? "",
            ["pendingDeletes"] = client.PendingGuaranteedDeletes,
        };
    }
}
