using Coordination.Client;

namespace Coordination.Recipes.Doctor;

/// <summary>Finds the quotas that are nearly used up, from the servers' metrics.</summary>
internal static class QuotaChecks
{
    /// <summary>The subject of the finding for all quotas that are not on an application's root.</summary>
    public const string Others = "Other quotas";

    public const string Advice = "See 'coordination quota list'. Delete znodes, or raise the limit.";

    private const string DefaultAdvice = "This limit depends on the tree's free space. At the limit, writes that add data fail, but locks keep working "
        + "unless ephemeral znodes leak. Delete znodes, give the members more memory, or replace the limit with 'coordination quota set'.";

    public static bool IsNear(long? used, long? limit) => used > 0 && used >= 0.8 * limit;

    public static IEnumerable<Finding> Run(EnsembleStatus status)
    {
        foreach (ApplicationSize size in ApplicationSize.Of(status))
        {
            if (IsNear(size.Znodes, size.MaxZnodes))
                yield return Near(size, size.Znodes >= size.MaxZnodes, Invariant($"{size.Znodes:N0} of {Quantities.Count(size.MaxZnodes!.Value, "znode")}"));
            if (IsNear(size.Bytes, size.MaxBytes))
                yield return Near(size, size.Bytes >= size.MaxBytes, $"{Quantities.Bytes(size.Bytes)} of {Quantities.Bytes(size.MaxBytes!.Value)}");
        }

        if (status.Servers.Max(static server => ServerChecks.Metric(server, "quotas_nearly_full")) is > 0 and long others)
            yield return new(Severity.Warning, "quota", $"The usage of {Quantities.Count(others, "quota")} is 80% or more.", Advice) { Subject = Others };
    }

    private static Finding Near(ApplicationSize size, bool isReached, string usage)
    {
        (string limit, string advice) = size.HasDefaultLimit
            ? ("default limit", DefaultAdvice)
            : ("quota", $"At a hard limit, its writes and locks fail. {Advice}");
        string message = $"The application '{size.Name}' {(isReached ? "has reached" : "is near")} its {limit}: it uses {usage}.";
        return new(Severity.Warning, "quota", message, advice) { Subject = size.Name };
    }
}
