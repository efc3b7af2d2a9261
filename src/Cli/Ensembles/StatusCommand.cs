using System.Globalization;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes.Doctor;

namespace Coordination.Cli.Ensembles;

internal sealed class StatusCommand()
    : CliCommand("status", "Show each server's state, and how many more may fail.", "coordination status --server zk1:2181,zk2:2181,zk3:2181")
{
    public override string Remarks => """
        Lag is the number of transactions that a server is behind the leader. Latency is its average and longest time to answer a request.
        --connect-timeout limits the wait for each server. The exit code is 27 without a quorum, with servers of different ensembles, or
        while sessions are held back after a restore. It is 20 if no server answers.
        """;

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        CoordinationOptions options = await call.Connection.CreateOptionsAsync(cancellationToken);
        await using CoordinationClient client = ClientSettings.CreateClient(options);
        EnsembleStatus status;
        Finding[] findings;
        Finding? split;
        using (call.Output.Progress("Asking the servers"))
        {
            status = await client.GetEnsembleStatusAsync(
                new() { Timeout = options.ConnectTimeout, IncludeMetrics = true, IncludeDiagnostics = true }, cancellationToken);
            call.Connection.RecordServing(status);
            findings = [.. EnsembleFindings.Of(status, DateTimeOffset.UtcNow).Where(static finding => finding.NeedsAttention)];
            status = ServerReport.WithCauses(status);
            split = await SplitCheck.RunAsync(call, client, status, cancellationToken);
        }

        FaultTolerance tolerance = FaultTolerance.Of(status);
        if (call.Json)
        {
            call.Output.Json(new
            {
                status.HasQuorum,
                Leader = status.Leader?.Address,
                LeaderId = status.Leader?.Id,
                FaultTolerance = split is null ? tolerance.Failures : null,
                UnverifiedVoters = tolerance.Unverified,
                Risks = EnsembleRisks.Find(status).Select(static risk => new { risk.Check, risk.Message, risk.Advice }),
                Findings = findings.Select(DoctorCommand.ToJson),
                Servers = status.Servers.Select(server => ToJson(status, server)),
            });
        }
        else
        {
            call.Output.Table(
                ["ID", "SERVER", "ROLE", "ZXID", "LAG", "LATENCY", "CONNS", "ZNODES"], status.Servers.Select(server => ToRow(status, server)));
            foreach (string problem in await DescribeProblemsAsync(status, cancellationToken))
                call.Output.Warning(problem);
            foreach (Finding finding in findings.Where(static finding => !HasOwnLine(finding)))
                call.Output.Warning(finding.ToString());
            if (status.HasQuorum && split is null)
                call.Output.Note($"{tolerance.Summary} {EnsembleRisks.Unverified(tolerance)}".TrimEnd());
        }

        foreach (QuorumMember member in MemberReports.NotAsked(status))
            call.Output.Note(Invariant($"Member {member.Id} on {member.Addresses[0].Host} is not shown. Add its client address to --server."));
        if (status.Servers.All(static server => server.Role == ServerRole.Unreachable))
            throw new CliException(
                ExitCodes.CannotConnect, "No server answered. Check the addresses and the TLS options, and that the servers are running.");
        if (split is not null)
            throw new CliException(ExitCodes.CheckFailed, $"{split.Message} {split.Advice}");
        if (RestoreHoldCheck.Run(status) is { } hold)
            throw new CliException(ExitCodes.CheckFailed, $"{hold.Message} {hold.Advice}");
        return status.HasQuorum
            ? ExitCodes.Success
            : throw new CliException(
                ExitCodes.CheckFailed, "No server is part of a quorum. A majority of the voters must be running and reach each other.");
    }

    /// <summary>Whether a server's problem, the fault tolerance or the final error already says the same.</summary>
    private static bool HasOwnLine(Finding finding) => finding.Check is "reachability" or "serving" or "tolerance" or "quorum" or "restore-hold";

    private static Task<string[]> DescribeProblemsAsync(EnsembleStatus status, CancellationToken cancellationToken) => Task.WhenAll(
        status.Servers.Where(static server => server.Problem is not null).Select(async server => server.Role == ServerRole.Unreachable
            ? $"{server.Address}: {server.Problem} {await ReachabilityCheck.AdviseAsync(status, server, cancellationToken)}"
            : $"{server.Address}: {server.Problem}"));

    private static object ToJson(EnsembleStatus status, EnsembleServer server) => new
    {
        server.Id,
        server.Address,
        server.Role,
        IsVoter = MemberReports.IsVoter(status, server),
        Zxid = server.Zxid?.ToString(),
        server.Lag,
        AverageLatencyMs = server.AverageLatency?.TotalMilliseconds,
        MaxLatencyMs = server.MaxLatency?.TotalMilliseconds,
        RoundTripMs = server.RoundTrip?.TotalMilliseconds,
        server.Connections,
        server.OutstandingRequests,
        Znodes = server.ZnodeCount,
        server.Version,
        RestoreHoldMs = server.RestoreHold?.TotalMilliseconds,
        server.Problem,
    };

    private static IReadOnlyList<string?> ToRow(EnsembleStatus status, EnsembleServer server) =>
    [
        Number(server.Id),
        server.Address,
        server.Role switch
        {
            ServerRole.NotServing => "not serving",
            ServerRole.ReadOnly => "read-only",
            _ when MemberReports.FollowsWithoutVote(status, server) => "non-voter",
            var role => role.ToString().ToLowerInvariant(),
        },
        server.Zxid?.ToString() ?? "-",
        Number(server.Lag),
        server is { AverageLatency: { } average, MaxLatency: { } max }
            ? string.Create(CultureInfo.InvariantCulture, $"{average.TotalMilliseconds:0.0}/{max.TotalMilliseconds:0} ms")
            : "-",
        Number(server.Connections),
        Number(server.ZnodeCount),
    ];

    private static string Number(long? value) => value?.ToString(CultureInfo.InvariantCulture) ?? "-";
}
