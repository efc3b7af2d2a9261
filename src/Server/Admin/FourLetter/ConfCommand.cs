namespace Coordination.Server.Admin;

/// <summary>The command <c>conf</c>, which prints the main effective settings.</summary>
internal static class ConfCommand
{
    public static string Write(CommandContext facts, SystemStatistics outside)
    {
        CoordinationServerOptions options = facts.Options;
        return $"""
            clientPort={facts.Endpoint?.Port ?? -1}
            secureClientPort={facts.SecureEndpoint?.Port ?? -1}
            dataDir={facts.SnapshotDirectory}
            dataDirSize={outside.DataBytes}
            dataLogDir={facts.LogDirectory}
            dataLogSize={outside.LogBytes}
            tickTime={options.TickTime.TotalMilliseconds:0}
            maxClientCnxns={options.MaxConnectionsPerAddress}
            minSessionTimeout={options.EffectiveMinSessionTimeout.TotalMilliseconds:0}
            maxSessionTimeout={options.EffectiveMaxSessionTimeout.TotalMilliseconds:0}
            clientPortListenBacklog={options.ListenBacklog ?? -1}
            serverId={options.Ensemble.Own?.Id ?? 0}
            {EnsembleCommands.ConfigurationLines(facts)}
            """;
    }
}
