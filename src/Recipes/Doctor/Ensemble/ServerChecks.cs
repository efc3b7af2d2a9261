using System.Globalization;
using Coordination.Client;

namespace Coordination.Recipes.Doctor;

/// <summary>The checks that look at one server's status and metrics.</summary>
internal static class ServerChecks
{
    public const string Repeat = "Run the check again. If this lasts, check the network and the server's log.";

    // Servers are sampled at slightly different times, so a healthy but busy ensemble can show a lag of thousands of transactions.
    private const long MaxLag = 10_000;
    private const long GiB = 1L << 30;
    private const string SlowFsyncEvent = "400";
    private const string GrowthRejectedEvent = "422";
    private const int SmallWriteBytes = 4096;
    private const string MetricChecks = "Disk space, memory, file descriptors and AdminServer access";

    private static readonly TimeSpan MaxAverageLatency = TimeSpan.FromMilliseconds(100);

    public static IEnumerable<Finding> Run(EnsembleServer server)
    {
        string name = server.Address;
        foreach (Finding finding in ServerReport.Findings(server))
            yield return finding;

        if (server.Lag > MaxLag)
        {
            yield return new(Severity.Warning, "lag", $"{name} is {Quantities.Count(server.Lag.Value, "transaction")} behind the leader.",
                "Run the check again. If the lag stays, check the member's disk and network.");
        }

        // The first requests after a start are slow, so the average is meaningful only after many requests.
        if (server.AverageLatency > MaxAverageLatency && server.PacketsReceived >= 100)
        {
            yield return new(Severity.Warning, "latency",
                $"{name} takes {Quantities.Duration(server.AverageLatency.Value)} on average to answer a request.",
                "Check its CPU, and put dataLogDir on a fast disk of its own."
                + (server.Role == ServerRole.Standalone ? "" : " Distance can also be the cause: each write waits for round trips between members."));
        }

        foreach (Finding finding in Disk(server).Concat(Resources(server)))
            yield return finding;
    }

    /// <summary>Reports the checks that could not run, so that missing findings are not mistaken for health.</summary>
    public static IEnumerable<Finding> Skipped(EnsembleStatus status)
    {
        foreach (Finding gap in Gaps(status))
            yield return gap;

        if (Names(status, static server => server is { Diagnostics.Count: 0, DiagnosticsProblem: null }) is [_, ..] unexplained)
        {
            yield return new(Severity.Note, "skipped", $"Settings and logged problems were not checked on {unexplained}.",
                "Only Coordination reports them, with mntr or diag in 4lw.commands.whitelist.");
        }

        if (Names(status, static server => server.Metrics.Count > 0 && Metric(server, "disk_free_bytes") is null) is [_, ..] older)
            yield return new(Severity.Note, "skipped", $"Disk space is not reported by {older}.", "Check dataDir and dataLogDir on the host.");
    }

    /// <summary>Reports the requests that failed, and the servers that withhold their metrics.</summary>
    public static IEnumerable<Finding> Gaps(EnsembleStatus status)
    {
        if (Unmeasured(status) is [_, ..] unmeasured)
            yield return Unanswered(MetricChecks, string.Join(", ", unmeasured));
        if (Names(status, static server => server.DiagnosticsProblem is not null) is [_, ..] undiagnosed)
            yield return Unanswered("Settings, logged problems and clients", undiagnosed);
        if (Names(status, static server => server is { Metrics.Count: 0, MetricsProblem: null }) is [_, ..] withheld)
            yield return new(Severity.Note, "skipped", $"{MetricChecks} were not checked on {withheld}.", "Add mntr to 4lw.commands.whitelist.");

        static Finding Unanswered(string checks, string servers) =>
            new(Severity.Note, "skipped", $"{checks} were not checked, because {servers} did not answer.", Repeat);
    }

    /// <summary>Returns the serving servers whose request for metrics failed, so that a missing metric proves nothing.</summary>
    public static string[] Unmeasured(EnsembleStatus status) =>
        [.. from server in status.Servers where server.MetricsProblem is not null select server.Address];

    /// <summary>Returns the servers that answered the request for metrics, and did not confirm a feature.</summary>
    public static string[] NotConfirming(EnsembleStatus status, Func<EnsembleServer, bool> confirms) =>
        [.. from server in status.Servers where server is { Problem: null, MetricsProblem: null } && !confirms(server) select server.Address];

    public static long? Metric(EnsembleServer server, string name) =>
        long.TryParse(server.Metrics.GetValueOrDefault($"zk_{name}"), NumberStyles.None, CultureInfo.InvariantCulture, out long value)
            ? value
            : null;

    private static string Names(EnsembleStatus status, Func<EnsembleServer, bool> condition) =>
        string.Join(", ", status.Servers.Where(server => server.Problem is null && condition(server)).Select(static server => server.Address));

    private static IEnumerable<Finding> Disk(EnsembleServer server)
    {
        if (Metric(server, "disk_free_bytes") is { } free && Metric(server, "disk_total_bytes") is { } total
            && free < Math.Min(total / 6, 10 * GiB))
        {
            // Report an error before writes fail: by default, the server rejects writes at half of the error threshold used here.
            yield return new(free < Math.Min(total / 10, 2 * GiB) ? Severity.Error : Severity.Warning, "disk",
                $"{server.Address} has {Quantities.Bytes(free)} of {Quantities.Bytes(total)} of disk space left.",
                "Free or add space, or lower coordination.retainHistoryInMinutes. A nearly full disk stops writes.");
        }

        if (Metric(server, "disk_rejected_writes") is > 0 and long rejected)
        {
            yield return new(Severity.Warning, "disk",
                $"{server.Address} has rejected {Quantities.Count(rejected, "write")} because a disk was nearly full.",
                "Free or add space on every member.")
            {
                IsPast = true,
            };
        }

        if (Metric(server, "disk_slow") > 0)
        {
            yield return new(Severity.Warning, "fsync",
                $"The transaction log's disk on {server.Address} is much slower than the quorum.",
                "Check the disk of dataLogDir (by default, dataDir). If the quorum comes to need this member, every write waits for it.");
        }

        if (Metric(server, "fsync_threshold_exceed_count") is > 0 and long slow)
        {
            yield return new(Severity.Warning, "fsync", $"{server.Address} has had {Quantities.Count(slow, "slow fsync")}.",
                "Put dataLogDir on a fast disk of its own.")
            {
                IsPast = !ServerReport.HasLogged(server, SlowFsyncEvent),
            };
        }

        if (Metric(server, "digest_mismatches_count") > 0)
        {
            yield return new(Severity.Error, "digest", $"The tree on {server.Address} has not matched its recorded digest.",
                "Read its log, and run 'coordination verify' on its data directory.");
        }
    }

    private static IEnumerable<Finding> Resources(EnsembleServer server)
    {
        if (NearLimit(server, "memory_tree_bytes", "memory_tree_limit_bytes") is { } memory)
            yield return Memory(server, memory);

        if (NearLimit(server, "open_file_descriptor_count", "max_file_descriptor_count") is { } files)
        {
            yield return new(Severity.Warning, "descriptors", Invariant($"{server.Address} uses {files}% of its file descriptors."),
                "Raise the limit (LimitNOFILE in systemd), or find the clients that leak connections.");
        }
    }

    private static Finding Memory(EnsembleServer server, int percent)
    {
        // A tree rarely reaches its limit exactly, because the write that would cross it is rejected.
        long? free = Metric(server, "memory_tree_limit_bytes") - Metric(server, "memory_tree_bytes");
        bool isFull = percent >= 95 && (free < SmallWriteBytes || ServerReport.HasLogged(server, GrowthRejectedEvent));
        string message = Invariant($"The znodes on {server.Address} use {percent}% of their memory limit.");
        if (ApplicationSize.Of(server).MaxBy(static size => size.MemoryBytes) is { } largest
            && largest.MemoryBytes > Metric(server, "memory_tree_limit_bytes") / 4)
        {
            message += $" The application '{largest.Name}' uses {Quantities.Bytes(largest.MemoryBytes)}.";
        }

        return new(isFull ? Severity.Error : Severity.Warning, "memory", message,
            $"Delete znodes, or give the server more memory. {(isFull ? "Until then" : "At the limit")}, it rejects writes that add data.")
        {
            StopsWrites = isFull,
        };
    }

    /// <summary>Returns the usage as a percentage of the limit, or null if it is below 80%.</summary>
    private static int? NearLimit(EnsembleServer server, string usage, string limit) =>
        Metric(server, usage) is { } used && Metric(server, limit) is > 0 and long max && used >= 0.8 * max ? (int)(100.0 * used / max) : null;
}
