using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>Collects the status of all servers for one client.</summary>
internal sealed class EnsembleProbe(CoordinationClient client, Func<string> connectionString, TlsSettings? tls)
{
    // Caches the member list, because it cannot be read without a quorum, which is when the caller most needs to see every member.
    private volatile QuorumConfiguration? _configuration;

    private TimeProvider Time => client.Time.Timeouts;

    /// <summary>Requests the status of every server. The client must be open, so that its connection string is known and valid.</summary>
    public async ValueTask<EnsembleStatus> RunAsync(EnsembleStatusOptions options, CancellationToken cancellationToken)
    {
        if (options.Timeout <= TimeSpan.Zero || options.Timeout > TimeSpan.FromDays(1))
            throw new ArgumentOutOfRangeException(nameof(options), options.Timeout, "The timeout must be positive and at most one day.");

        (ServerAddress[] listed, _) = ConnectionStringParser.Parse(connectionString(), allowUnusualChroot: true);
        List<ServerProbe> probes = [.. listed.Distinct().Select(address => CreateProbe(address, options.Timeout))];
        bool hadSession = client.State == SessionState.Connected;
        EnsembleServer[] servers = await Task.WhenAll(probes.Select(probe => probe.GetStatusAsync(cancellationToken)));
        if (servers.Any(static server => IsServingMember(server) && server.RestoreHold is null))
            await ReadConfigurationAsync(options.Timeout, cancellationToken);

        QuorumConfiguration? configuration = _configuration;
        if (configuration is not null)
            await MemberMatcher.IdentifyAsync(probes, configuration, tls is not null, options.Timeout, Time, cancellationToken);
        await Task.WhenAll(probes.Where((probe, i) => probe.Id is null && IsServingMember(servers[i]))
            .Select(async probe => probe.Id = StatusReplies.ParseId(await probe.SendCommandAsync("conf", cancellationToken))));

        // If members were added or the client had no session, probe all reachable servers again. Reading the configuration may have opened
        // a session, which is a write, and comparing zxids from before and after that write would show a false lag.
        probes.AddRange(Unlisted(probes, servers, configuration, options.Timeout));
        if (probes.Count > servers.Length || (!hadSession && servers.Any(IsServingMember)))
        {
            EnsembleServer[] first = servers;
            servers = await Task.WhenAll(probes.Select((probe, i) => i < first.Length && first[i].Role == ServerRole.Unreachable
                ? Task.FromResult(first[i])
                : probe.GetStatusAsync(cancellationToken)));
        }

        EnsembleServer? leader = new EnsembleStatus { Servers = servers }.Leader;
        EnsembleServer[] complete = await Task.WhenAll(servers.Select(async (server, i) =>
        {
            EnsembleServer measured = await AddMetricsAsync(probes[i], server, options, cancellationToken);
            EnsembleServer diagnosed = await AddDiagnosticsAsync(probes[i], measured, options, cancellationToken);
            return diagnosed with { Id = probes[i].Id, Lag = StatusReplies.Lag(server, leader) };
        }));
        return new()
        {
            Servers = [.. complete.Select(StatusReplies.WithReportedId).OrderBy(static server => server.Id ?? long.MaxValue)
                .ThenBy(static server => server.Address, StringComparer.Ordinal)],
            Configuration = configuration,
        };
    }

    private static bool IsServingMember(EnsembleServer server) =>
        server.Role is ServerRole.Leader or ServerRole.Follower or ServerRole.Observer;

    /// <summary>
    /// Whether the server may support <c>diag</c>. Servers without it log the command as a malformed request. A server that is not serving
    /// reports no version, so it cannot be ruled out.
    /// </summary>
    private static bool MayHaveDiagnostics(EnsembleServer server) => server.Version is { } version
        ? version.Contains("-coordination-", StringComparison.Ordinal) && !version.Contains("-coordination-0.1.", StringComparison.Ordinal)
        : server.Role == ServerRole.NotServing;

    private static async Task<EnsembleServer> AddMetricsAsync(
        ServerProbe probe, EnsembleServer server, EnsembleStatusOptions options, CancellationToken cancellationToken)
    {
        if (!options.IncludeMetrics || server.Problem is not null)
            return server;

        // A server replies even to a command that it does not allow.
        (string? reply, string? problem) = await probe.TrySendAsync("mntr", cancellationToken);
        return server with { Metrics = StatusReplies.ParseMetrics(reply ?? ""), MetricsProblem = problem };
    }

    private static async Task<EnsembleServer> AddDiagnosticsAsync(
        ServerProbe probe, EnsembleServer server, EnsembleStatusOptions options, CancellationToken cancellationToken)
    {
        if (!options.IncludeDiagnostics || !MayHaveDiagnostics(server))
            return server;

        // A server that is not serving may not know the command, and then closes the connection on purpose.
        (string? reply, string? problem) = await probe.TrySendAsync("diag", cancellationToken);
        return server with { Diagnostics = StatusReplies.ParseMetrics(reply ?? ""), DiagnosticsProblem = server.Version is null ? null : problem };
    }

    private async Task ReadConfigurationAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        using var timer = new CancellationTokenSource(timeout, Time);
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(timer.Token, cancellationToken);
        try
        {
            _configuration = await client.GetConfigAsync(deadline.Token);
        }
        catch (Exception e) when (e is CoordinationException || (e is OperationCanceledException && !cancellationToken.IsCancellationRequested))
        {
            // If the member list cannot be read, report only the servers that are already known.
        }
    }

    /// <summary>Creates probes for the members that the connection string does not list.</summary>
    private ServerProbe[] Unlisted(List<ServerProbe> listed, EnsembleServer[] responses, QuorumConfiguration? configuration, TimeSpan timeout)
    {
        if (configuration is null)
            return [];

        // Behind NAT (such as a container's published ports), a connection string address can reach a member without matching its address
        // in the member list. If there are enough unmatched addresses to account for all missing members, add none, to avoid duplicates.
        QuorumMember[] missing = [.. configuration.Members.Where(member => !listed.Exists(probe => probe.Id == member.Id))];
        if (listed.Where((probe, i) => probe.Id is null && responses[i].Role != ServerRole.Standalone).Count() >= missing.Length)
            return [];

        return [.. missing.Where(member => EnsembleServers.AddressOf(member, tls is not null) is not null)
            .Select(member => CreateProbe(EnsembleServers.AddressOf(member, tls is not null)!.Value, timeout, member.Id))];
    }

    private ServerProbe CreateProbe(ServerAddress address, TimeSpan timeout, long? id = null) =>
        new(address, tls, timeout, Time) { Id = id, HasConnected = client.Session.Id != 0 };
}
