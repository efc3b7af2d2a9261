using System.Diagnostics;
using System.Runtime.CompilerServices;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Server.Diagnostics;
using Coordination.Testing;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Coordination.Cli.Slow.Tests.Ensembles;

/// <summary>A fault of three members, and what every report must say. The probes ask the member that led before the fault.</summary>
/// <param name="Findings">The errors and warnings of <c>doctor</c>, <c>status</c> and the dashboard, as "check severity".</param>
/// <param name="Alerts">The alerts that fire, without their prefix.</param>
internal sealed record Fault(string[] Findings, string[] Alerts)
{
    public bool IsReady { get; init; } = true;

    public bool AcceptsWrites { get; init; } = true;

    public HealthStatus Health { get; init; } = HealthStatus.Healthy;

    /// <summary>A text that <c>doctor</c>, <c>status</c> and the dashboard must all contain.</summary>
    public string Names { get; init; } = "";

    public Action<FaultyEnsemble, long, CoordinationServerOptions>? Configure { get; init; }

    public Func<FaultyEnsemble, Task>? Cause { get; init; }

    /// <summary>Runs again and again while the reports are read, for a fault that would otherwise end.</summary>
    public Func<FaultyEnsemble, Task>? Sustain { get; init; }
}

internal static class FaultTable
{
    private const string Trend = "It needs several minutes of samples, and the other reports have only one.";

    public static Dictionary<string, string> AlertsWithoutRow { get; } = new()
    {
        ["FollowerLagging"] = Trend,
        ["FrequentElections"] = Trend,
        ["Overloaded"] = Trend,
        ["SlowFsync"] = Trend,
        ["ServerFailed"] = "A failed server exits, and the other reports then show a member that is down.",
        ["ServerWithoutVote"] = "It needs a server that is not a member. NextFailureTests has the finding.",
        ["PeerUnverified"] = "It needs an older member, and is only a note in the other reports.",
        ["SlowDisk"] = "It needs a slow disk. DoctorTests has the finding for the same metric.",
        ["DescriptorsNearlyExhausted"] = "The members share the test's descriptors. DoctorTests has the finding for the same metrics.",
        ["ClientCertificateExpiring"] = "Only an administrator with a certificate is told the client, and these members have none.",
        ["ConnectionsRejected"] = "The limit would also reject the reports, which come from the same address.",
    };

    public static Dictionary<string, Fault> Rows { get; } = new()
    {
        ["none, with the tree and a quota at three quarters"] = new([], []) { Cause = static e => e.LeakAsync(75, "--count", "100") },
        ["a follower is down"] = new(
            ["reachability error", "followers warning", "tolerance warning", "peers error"],
            ["ServerDown", "FollowerMissing", "NoFaultTolerance", "PeerCheckFailed"])
        {
            Cause = static e => e.KillFollowersAsync(1),
        },
        ["no quorum"] = new(["quorum error", "reachability error", "serving error", "peers error"], ["ServerDown", "NotReady", "PeerCheckFailed"])
        {
            Cause = static e => e.KillFollowersAsync(2),
            IsReady = false,
            AcceptsWrites = false,
            Health = HealthStatus.Unhealthy,
        },
        ["a stuck fsync"] = new(["serving error"], ["NotReady"])
        {
            Sustain = static e => e.Leader.QueryAsync(static server => SyncBeganAt(server.Metrics) = Stopwatch.GetTimestamp() - (3 * Stopwatch.Frequency)),
            Names = "An fsync of the transaction log",
            IsReady = false,
            AcceptsWrites = false,
            Health = HealthStatus.Unhealthy,
        },
        ["a full disk"] = new(["serving error"], ["NotReady", "DiskFull"])
        {
            // Half of the reserve is free, which is still enough to open sessions.
            Configure = static (_, _, options) => options.DiskReserve = 2 * new DriveInfo(Path.GetTempPath()).AvailableFreeSpace,
            Sustain = static e => e.Client.SetAsync("/", new byte[400_000]).AsTask(),
            Names = "free disk space",
            IsReady = false,
            AcceptsWrites = false,
            Health = HealthStatus.Degraded,
        },
        ["a digest mismatch"] = new(["digest error"], ["DataDiverged"])
        {
            Cause = static e => e.Leader.QueryAsync(static server => server.Statistics.DigestMismatches++),
            Health = HealthStatus.Degraded,
        },
        ["a nearly full tree"] = new(["memory warning"], ["MemoryNearlyFull", "ApplicationFillsTree"])
        {
            Cause = static e => e.LeakAsync(85),
            Names = "billing",
        },
        ["leaked service registrations"] = new(["memory warning"], ["MemoryNearlyFull", "ApplicationFillsTree"])
        {
            Cause = static async e =>
            {
                await e.LeakAsync(0);
                for (int i = 0; i < 3; i++)
                    await e.Client.CreateAsync($"/apps/:services/pay/{i}", new byte[300_000], new() { CreateParents = true });
            },
            Names = "billing",
        },

        // Only the leader has rejected a write, so the followers warn.
        ["a full tree"] = new(["memory error", "memory warning"], ["MemoryNearlyFull", "ApplicationFillsTree"])
        {
            Cause = static e => Assert.ThrowsAnyAsync<CoordinationException>(() => e.LeakAsync(101)),
            Names = "billing",
            AcceptsWrites = false,
            Health = HealthStatus.Degraded,
        },
        ["an application at its quota"] = new(["quota warning"], ["ApplicationQuotaNearlyFull"])
        {
            Cause = static e => e.LeakAsync(9, "--count", "10"),
            Names = "billing",
        },
        ["another subtree at its quota"] = new(["quota warning"], ["QuotaNearlyFull"])
        {
            Cause = static async e =>
            {
                await e.Client.CreateAsync("/shop");
                await e.Tool.SucceedAsync("quota", "set", "/shop", "--count", "1");
            },
        },
        ["rejected watches"] = new(["watches warning"], ["WatchesRejected"])
        {
            Configure = static (_, _, options) => options.MaxWatchesPerSession = 1,
            Sustain = static async e =>
            {
                using RawClient client = await RawClient.ConnectAsync(e.Leader.Endpoint, 4000);
                await client.CallAsync(OpCode.Exists, new ExistsRequest("/a", true));
                await client.CallAsync(OpCode.Exists, new ExistsRequest("/b", true));
            },
        },
        ["differing settings"] = new(["differing-settings warning"], ["SettingsDiffer"])
        {
            Configure = static (_, id, options) => options.EnforceQuota = id == 1,
            Names = "enforceQuota",
        },
        ["a server's certificate expires"] = new(["certificate error"], ["CertificateExpiring"])
        {
            Configure = static (e, _, options) => e.UseTls(options, days: 3),
        },
    };

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_syncBeganAt")]
    private static extern ref long SyncBeganAt(ServerMetrics metrics);
}
