using System.Globalization;
using Coordination.Server.Admin;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Coordination.Server.Hosting;

/// <summary>Reports whether a hosted server is serving clients. An ensemble member serves only as leader, follower or observer.</summary>
/// <param name="timeout">How long to wait for the event loop, or null for two seconds.</param>
internal sealed class ServerHealthCheck(HostedCoordinationServer hosted, TimeSpan? timeout = null) : IHealthCheck
{
    private readonly TimeSpan _timeout = timeout ?? TimeSpan.FromSeconds(2);

    /// <inheritdoc/>
    public async Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        if (hosted.Server is not { } server)
            return Failed("The server has not started yet.");

        try
        {
            return Evaluate(await server.Status.GetAsync(_timeout, cancellationToken), context.Registration.FailureStatus);
        }
        catch (InvalidOperationException e)
        {
            return Failed(e.Message, e);
        }
        catch (TimeoutException e)
        {
            return Failed(Invariant($"The server did not respond within {_timeout.TotalSeconds} s."), e);
        }

        HealthCheckResult Failed(string description, Exception? exception = null) => new(context.Registration.FailureStatus, description, exception);
    }

    /// <summary>A server that is not ready is never healthy. It is only degraded if it still answers every request at once.</summary>
    public static HealthCheckResult Evaluate(ServerStatus status, HealthStatus failure)
    {
        Dictionary<string, object> data = new(StringComparer.Ordinal)
        {
            ["mode"] = status.Mode,
            ["zxid"] = string.Create(CultureInfo.InvariantCulture, $"0x{status.LastZxid:x}"),
        };
        if (status.ServerId is { } sid)
            data["server"] = sid;

        string serving = $"Serving ({status.Mode})";
        (HealthStatus health, string description) = status switch
        {
            { IsReadOnly: true } => (HealthStatus.Degraded, "There is no leader. The server is in read-only mode."),
            { IsServing: false } => (failure, "There is no leader. Either no quorum of the ensemble is running, or this server cannot reach it."),
            { RefusesWrites: true, IsHeld: false } =>
                (HealthStatus.Degraded, $"{serving}, but writes are rejected because free disk space is below the reserve."),
            { NotReadyReason: { } reason } => (failure, reason),
            { IsMemoryNearlyFull: true } => (HealthStatus.Degraded, $"{serving}, but the tree has nearly reached its memory limit."),
            _ when status["digest_mismatches_count"] > 0 => (HealthStatus.Degraded, $"{serving}, but the tree has not matched its recorded digest."),
            _ => (HealthStatus.Healthy, $"{serving}."),
        };
        return new(health, description, exception: null, data);
    }
}
