using Coordination.Client;

namespace Coordination.Recipes.Doctor;

/// <summary>The size and the quota of an application's root, from a server's metrics.</summary>
internal sealed record ApplicationSize(string Name, long Znodes, long Bytes, long MemoryBytes, long? MaxZnodes, long? MaxBytes)
{
    private const string Prefix = "zk_";
    private const string Suffix = "_application_znodes";

    /// <summary>Whether the limits are a default, which the server reports as the size at which it would now reject writes.</summary>
    public bool HasDefaultLimit { get; init; }

    /// <summary>
    /// Returns the sizes from the leader, which enforces the limits, or else from the most recent server that reports any. Apache's
    /// servers report none.
    /// </summary>
    public static ApplicationSize[] Of(EnsembleStatus status) =>
        status.Servers.OrderByDescending(static server => server.Role == ServerRole.Leader).ThenByDescending(static server => server.Zxid)
            .Select(Of).FirstOrDefault(static sizes => sizes.Length > 0) ?? [];

    public static ApplicationSize[] Of(EnsembleServer server)
    {
        long? Read(string name, string metric) => ServerChecks.Metric(server, $"{name}_application_{metric}");

        return
        [
            .. from key in server.Metrics.Keys.Order(StringComparer.Ordinal)
               where key.Length > Prefix.Length + Suffix.Length && key.EndsWith(Suffix, StringComparison.Ordinal)
               let name = key[Prefix.Length..^Suffix.Length]
               select new ApplicationSize(
                   name, Read(name, "znodes") ?? 0, Read(name, "data_bytes") ?? 0, Read(name, "memory_bytes") ?? 0,
                   Read(name, "znodes_limit"), Read(name, "data_limit_bytes"))
               {
                   HasDefaultLimit = Read(name, "default_limit") == 1,
               },
        ];
    }
}
