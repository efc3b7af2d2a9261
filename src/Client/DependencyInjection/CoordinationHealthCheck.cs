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

    // The whole check must answer within three seconds, whatever its steps take.
    private static readonly TimeSpan TimeLimit = TimeSpan.FromSeconds(2.5);
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan QuorumTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan BriefConnectTimeout = TimeSpan.FromMilliseconds(250);

    /// <summary>The status for credentials that a server refuses from the start.</summary>
    public HealthStatus RefusedStatus { get; init; } = HealthStatus.Unhealthy;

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
        using CancellationTokenSource timer = new(TimeLimit, client.Time.Timeouts);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(timer.Token, cancellationToken);
        if (client.State == SessionState.Connecting)
            await ConnectAsync(limit.Token);
        string? refusal = await FindRefusalAsync(limit.Token);
        (SessionState state, QuorumCheckResult response) = await InspectAsync(limit.Token);
        cancellationToken.ThrowIfCancellationRequested();
        return refusal is null ? Describe(state, response, context.Registration.FailureStatus) : new(RefusedStatus, refusal, null, Data());
    }

    private async Task ConnectAsync(CancellationToken limit)
    {
        // After a failed attempt, a connection is not likely. A reported problem, such as a start without the stored configuration, means
        // that the result cannot be healthy anyway.
        bool isBrief = !client.Loop.Failures.IsEmpty || HealthProblem.Of(client).Length > 0;
        using CancellationTokenSource timer = new(isBrief ? BriefConnectTimeout : ConnectTimeout, client.Time.Timeouts);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timer.Token, limit);
        try
        {
            await client.ConnectAsync(either.Token);
        }
        catch (Exception e) when (e is OperationCanceledException or ConnectionUnavailableException or AuthenticationFailedException)
        {
            // The session state describes the failure.
        }
    }

    /// <summary>
    /// Describes credentials that have never worked, which is a fault of this instance. A later refusal can reach all replicas at once, as
    /// an outage does.
    /// </summary>
    private async Task<string?> FindRefusalAsync(CancellationToken limit)
    {
        if (client.Loop.Publisher.WasRefusedAtStart)
            return client.Loop.AuthenticationFailure;
        if (client.State != SessionState.Connecting || client.Loop.CertificateTrial is not { } trial)
            return null;

        await trial.RunAsync().WaitAsync(limit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        return trial.WasRefused && client.State == SessionState.Connecting ? "A server refuses the client certificate. " + client.Attempts : null;
    }

    private HealthCheckResult Describe(SessionState state, QuorumCheckResult response, HealthStatus failureStatus) => state switch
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
        _ => new(failureStatus, "The client has no session. " + (client.Loop.AuthenticationFailure ?? client.Attempts), null, Data()),
    };

    /// <summary>
    /// Checks whether a quorum responds. A lost connection does not prove that the quorum is lost, so the check is repeated on the next
    /// connection, within the check's time limit.
    /// </summary>
    /// <returns>The session state and the result, which is <see cref="QuorumCheckResult.Broken"/> if there is no connection.</returns>
    private async Task<(SessionState State, QuorumCheckResult Check)> InspectAsync(CancellationToken limit)
    {
        if (client.State is var before and not SessionState.Connected)
            return (before, QuorumCheckResult.Broken);

        for (int i = 0; i < MaxConnections; i++)
        {
            // Every connection gets a new SessionInfo before the state changes. If the object differs after the check, the client
            // reconnected.
            SessionInfo asked = client.Session;
            QuorumCheckResult response = await CheckAsync(limit);
            SessionState state = client.State;
            if (response == QuorumCheckResult.Succeeded || limit.IsCancellationRequested
                || (response != QuorumCheckResult.Broken && ReferenceEquals(asked, client.Session)))
            {
                return (state, response);
            }
        }

        return (client.State, QuorumCheckResult.Broken);
    }

    private async Task<QuorumCheckResult> CheckAsync(CancellationToken limit)
    {
        try
        {
            return await client.Quorum.CheckAsync().WaitAsync(QuorumTimeout, client.Time.Timeouts, limit);
        }
        catch (Exception e) when (e is TimeoutException or OperationCanceledException)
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
