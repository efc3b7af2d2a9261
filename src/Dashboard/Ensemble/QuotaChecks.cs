using Coordination.Client;

namespace Coordination.Dashboard;

/// <summary>Finds the quotas that are nearly used up, from the servers' metrics.</summary>
internal static class QuotaChecks
{
    public const string Advice = "See 'coordination quota list'. Delete znodes, or raise the limit.";

    public static bool IsNear(long? used, long? limit) => used > 0 && used >= 0.8 * limit;

    public static IEnumerable<Finding> Run(EnsembleStatus status)
    {
        foreach (ApplicationSize size in ApplicationSize.Of(status))
        {
            if (IsNear(size.Znodes, size.MaxZnodes))
                yield return Near(size.Name, Invariant($"{size.Znodes:N0} of the {Quantities.Count(size.MaxZnodes!.Value, "znode")}"));
            if (IsNear(size.Bytes, size.MaxBytes))
                yield return Near(size.Name, $"{Quantities.Bytes(size.Bytes)} of the {Quantities.Bytes(size.MaxBytes!.Value)}");
        }

        if (status.Servers.Max(static server => ServerChecks.Metric(server, "quotas_nearly_full")) is > 0 and long others)
            yield return new(Severity.Warning, "quota", $"The usage of {Quantities.Count(others, "quota")} is 80% or more.", Advice) { Subject = "Quotas" };
    }

    private static Finding Near(string application, string usage) =>
        new(Severity.Warning, "quota", $"The application '{application}' uses {usage} that its quota allows.", Advice) { Subject = application };
}
