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
            return Evaluate(await server.Status.GetAsync(_timeout, cancellationToken));
        }
        catch (InvalidOperationException e)
        {
            return Failed(e.Message, e);
        }
        catch (TimeoutException e)
        {
            return Failed(Invariant($"The server did not respond within {_timeout.TotalSeconds} s."), e);
        }

        HealthCheckResult Evaluate(ServerStatus status)
        {
            Dictionary<string, object> data = new(StringComparer.Ordinal)
            {
                ["mode"] = status.Mode,
                ["zxid"] = string.Create(CultureInfo.InvariantCulture, $"0x{status.LastZxid:x}"),
            };
            if (status.ServerId is { } sid)
                data["server"] = sid;
            if (status.IsReadOnly)
                return HealthCheckResult.Degraded("There is no leader. The server is in read-only mode.", null, data);
            if (!status.IsServing)
                return Failed(
                    "There is no leader. Either no quorum of the ensemble is running, or this server cannot reach it.", null, data);
            if (status.IsHeld)
                return Failed(status.NotReadyReason!, null, data);
            if (!status.RefusesWrites && status.IsMemoryNearlyFull)
                return HealthCheckResult.Degraded($"Serving ({status.Mode}), but the tree has nearly reached its memory limit.", null, data);
            return status.RefusesWrites
                ? HealthCheckResult.Degraded(
                    $"Serving ({status.Mode}), but writes are rejected because free disk space is below the reserve.", null, data)
                : HealthCheckResult.Healthy($"Serving ({status.Mode}).", data);
        }

        HealthCheckResult Failed(string description, Exception? exception = null, IReadOnlyDictionary<string, object>? data = null) =>
            new(context.Registration.FailureStatus, description, exception, data);
    }
}
