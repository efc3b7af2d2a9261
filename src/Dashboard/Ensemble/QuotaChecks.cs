using Coordination.Client;

namespace Coordination.Dashboard;

/// <summary>Finds the quotas that are nearly used up, from the servers' metrics.</summary>
internal static class QuotaChecks
{
    /// <summary>The subject of the finding for all quotas that are not on an application's root.</summary>
    public const string Others = "Other quotas";

    public const string Advice = "See 'coordination quota list'. Delete znodes, or raise the limit.";

    public static bool IsNear(long? used, long? limit) => used > 0 && used >= 0.8 * limit;

    public static IEnumerable<Finding> Run(EnsembleStatus status)
    {
        foreach (ApplicationSize size in ApplicationSize.Of(status))
        {
            if (IsNear(size.Znodes, size.MaxZnodes))
                yield return Near(size.Name, size.Znodes >= size.MaxZnodes, Invariant($"{size.Znodes:N0} of {Quantities.Count(size.MaxZnodes!.Value, "znode")}"));
            if (IsNear(size.Bytes, size.MaxBytes))
                yield return Near(size.Name, size.Bytes >= size.MaxBytes, $"{Quantities.Bytes(size.Bytes)} of {Quantities.Bytes(size.MaxBytes!.Value)}");
        }

        if (status.Servers.Max(static server => ServerChecks.Metric(server, "quotas_nearly_full")) is > 0 and long others)
            yield return new(Severity.Warning, "quota", $"The usage of {Quantities.Count(others, "quota")} is 80% or more.", Advice) { Subject = Others };
    }

    private static Finding Near(string application, bool isReached, string usage) => new(
        Severity.Warning, "quota", $"The application '{application}' {(isReached ? "has reached" : "is near")} its quota: it uses {usage}.",
        $"At a hard limit, its writes and locks fail. {Advice}")
    {
        Subject = application,
    };
}
