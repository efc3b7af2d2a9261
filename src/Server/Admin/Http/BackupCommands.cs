using System.Diagnostics;
using System.Globalization;
using Coordination.Server.Runtime.Backup;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Coordination.Server.Admin;

/// <summary>The HTTP side of the commands <c>snapshot</c> and <c>restore</c>. The caller has already been authorized.</summary>
internal sealed class BackupCommands(IBackupService backups, AdminServerOptions options)
{
    private readonly Lock _gate = new();

    // The Stopwatch timestamp at which each command last passed the rate limit.
    private readonly Dictionary<string, long> _admitted = [];

    public Task SnapshotAsync(HttpContext context) => RunAsync(context, "snapshot", options.AllowSnapshot, async () =>
    {
        using BackupSnapshot snapshot = await backups.TakeSnapshotAsync(context.RequestAborted);
        context.Response.Headers["last_zxid"] = $"0x{snapshot.Zxid:x}";
        context.Response.Headers["snapshot_size"] = snapshot.Length.ToString(CultureInfo.InvariantCulture);

        // As in Apache, any value other than true turns streaming off.
        if ((string?)context.Request.Query["streaming"] is { } streaming && !streaming.Equals("true", StringComparison.OrdinalIgnoreCase))
        {
            await JsonReply.SendAsync(context, 200, "snapshot");
            return;
        }

        (context.Response.ContentType, context.Response.ContentLength) = ("application/octet-stream", snapshot.Length);
        await snapshot.Content.CopyToAsync(context.Response.Body, context.RequestAborted);
    });

    public Task RestoreAsync(HttpContext context) => RunAsync(context, "restore", options.AllowRestore, async () =>
    {
        // Remove Kestrel's body size limit. The backup service applies its own, based on the available memory and disk space.
        context.Features.GetRequiredFeature<IHttpMaxRequestBodySizeFeature>().MaxRequestBodySize = null;
        long zxid = await backups.RestoreAsync(context.Request.Body, context.RequestAborted);
        await JsonReply.SendAsync(context, 200, "restore", ("last_zxid", zxid));
    });

    private async Task RunAsync(HttpContext context, string command, bool isEnabled, Func<Task> run)
    {
        if (!isEnabled)
        {
            await JsonReply.SendErrorAsync(context, 503, command, $"This command is disabled (admin.{command}.enabled)");
            return;
        }

        if (Admit(command) is { } wait)
        {
            string seconds = Math.Ceiling(wait.TotalSeconds).ToString(CultureInfo.InvariantCulture);
            context.Response.Headers.RetryAfter = seconds;
            await JsonReply.SendErrorAsync(
                context, 429, command, $"This command ran recently. Retry in {seconds} s (admin.rateLimiterIntervalInMS)");
            return;
        }

        try
        {
            await run();
        }
        catch (BackupException e) when (!context.Response.HasStarted)
        {
            Release(command);
            await JsonReply.SendErrorAsync(context, StatusOf(e.Failure), command, e.Message);
        }
        catch
        {
            Release(command);
            throw;
        }
    }

    private static int StatusOf(BackupFailure failure) => failure switch
    {
        BackupFailure.InvalidSnapshot => StatusCodes.Status400BadRequest,
        BackupFailure.EnsembleMember => StatusCodes.Status409Conflict,
        BackupFailure.Busy => StatusCodes.Status429TooManyRequests,
        _ => StatusCodes.Status503ServiceUnavailable,
    };

    /// <summary>Applies the rate limit. Returns null if the command may run now, or else the time until it may run again.</summary>
    private TimeSpan? Admit(string command)
    {
        lock (_gate)
        {
            if (_admitted.TryGetValue(command, out long last) && options.RateLimitInterval - Stopwatch.GetElapsedTime(last) is { Ticks: > 0 } rest)
                return rest;

            _admitted[command] = Stopwatch.GetTimestamp();
            return null;
        }
    }

    /// <summary>Resets the rate limit after a failed attempt, so that an operator who sent the wrong file can retry at once.</summary>
    private void Release(string command)
    {
        lock (_gate)
            _admitted.Remove(command);
    }
}
