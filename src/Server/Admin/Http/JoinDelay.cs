using System.Globalization;
using Microsoft.AspNetCore.Http;

namespace Coordination.Server.Admin;

/// <summary>
/// The time for which a readiness probe asks a new member to count as not ready. Cached DNS answers can hide the member's address for that
/// long, so an orchestrator must not stop the next member yet.
/// </summary>
internal readonly record struct JoinDelay(int Seconds)
{
    public const string Parameter = "joinDelaySeconds";

    /// <summary>Reads the delay of a probe, which is zero by default. Returns null if it is invalid.</summary>
    public static JoinDelay? Read(IQueryCollection query)
    {
        string text = (string?)query[Parameter] ?? "0";
        return int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int seconds) ? new JoinDelay(seconds) : null;
    }

    /// <summary>Why a serving member does not count as ready yet, or null if it does.</summary>
    public string? NotReadyReason(ServerStatus status)
    {
        // The leader never waits, so an ensemble that serves always has a ready member, even if all of them are new.
        if (status.Mode is "leader" or "standalone")
            return null;

        long remaining = Seconds - (status["uptime"].GetValueOrDefault() / 1000);
        return remaining > 0
            ? Invariant($"This member serves, but DNS caches may still have its old address. It will be ready in {remaining} s ({Parameter}).")
            : null;
    }
}
