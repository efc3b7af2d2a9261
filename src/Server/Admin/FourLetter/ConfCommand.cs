namespace Coordination.Server.Admin;

/// <summary>The command <c>conf</c>, which prints the main effective settings.</summary>
internal static class ConfCommand
{
    public static string Write(CommandContext context, SystemStatistics outside)
    {
        CoordinationServerOptions options = context.Options;
        string inheritance = context.State.Access.InheritsAcls ? "coordination.inheritAcls=true\n" : "";
        return Invariant($"""
            clientPort={context.Endpoint?.Port ?? -1}
            secureClientPort={context.SecureEndpoint?.Port ?? -1}
            dataDir={context.SnapshotDirectory}
            dataDirSize={outside.DataBytes}
            dataLogDir={context.LogDirectory}
            dataLogSize={outside.LogBytes}
            tickTime={options.TickTime.TotalMilliseconds:0}
            maxClientCnxns={options.MaxConnectionsPerAddress}
            minSessionTimeout={options.EffectiveMinSessionTimeout.TotalMilliseconds:0}
            maxSessionTimeout={options.EffectiveMaxSessionTimeout.TotalMilliseconds:0}
            clientPortListenBacklog={options.ListenBacklog ?? -1}
            serverId={options.Ensemble.Own?.Id ?? 0}
            {inheritance}{EnsembleCommands.ConfigurationLines(context)}
            """);
    }
}
