using Coordination.Protocol;

namespace Coordination.Server.Configuration;

internal static class EnsembleSettings
{
    public static SettingGroup Limits { get; } = new("Ensemble",
    [
        Setting.Number("initLimit", "ticks", (0, int.MaxValue), o => o.Ensemble.InitLimit, (o, v) => o.Ensemble.InitLimit = (int)v,
            "The time limit for connecting to and synchronizing with the leader, and for each startup step of a new leader.")
            with { Default = "required in an ensemble; without a file: 10" },
        Setting.Number("syncLimit", "ticks", (0, int.MaxValue), o => o.Ensemble.SyncLimit, (o, v) => o.Ensemble.SyncLimit = (int)v,
            "How long a member can be silent before it is disconnected. A leader whose disk hangs for this long also gives up "
            + "leadership.")
            with { Default = "required in an ensemble; without a file: 5" },
        Setting.Milliseconds("coordination.heartbeatTimeout", (0, int.MaxValue), o => o.Ensemble.HeartbeatTimeout,
            (o, v) => o.Ensemble.HeartbeatTimeout = v,
            "How long the leader's process can be silent before the other members elect a new leader. 0 turns the heartbeat off. "
            + "Only `syncLimit` applies to Apache members. It also governs the [detection of a slow disk](../server/ensembles.md#one-slow-disk)."),
        Setting.Number("connectToLearnerMasterLimit", "ticks", (0, int.MaxValue), o => o.Ensemble.ConnectLimit, (o, v) => o.Ensemble.ConnectLimit = (int)v,
            "The time limit for connecting to the leader. 0 means `initLimit`."),
        Setting.Optional("dynamicConfigFile", o => o.Ensemble.DynamicFile, (o, v) => o.Ensemble.DynamicFile = v,
            "The file that contains the member list. Its extension is the list's version, in hexadecimal."),
        Setting.Switch("coordination.membersInDataDir", o => o.Ensemble.MembersInDataDirectory, (o, v) => o.Ensemble.MembersInDataDirectory = v,
            "Whether the voters are [stored in `dataDir`](../server/ensembles.md#run-members-from-a-generated-configuration), so that editing the "
            + "`server.N` lines cannot change them. Turns `reconfigEnabled` on and `standaloneEnabled` off."),
        Setting.Switch("coordination.bootstrapWhenAllEmpty", o => o.Ensemble.BootstrapsWhenAllEmpty, (o, v) => o.Ensemble.BootstrapsWhenAllEmpty = v,
            "Whether members without data found an ensemble when all listed voters run and have no data. Turns `db.autocreate` off. "
            + "Requires `coordination.membersInDataDir`."),
        Setting.Switch("standaloneEnabled", o => o.Ensemble.StandaloneEnabled, (o, v) => o.Ensemble.StandaloneEnabled = v,
            "Whether a member list with one voter means a standalone server."),
        new()
        {
            Key = "peerType",
            Range = "participant or observer",
            Description = "This server's expected role. If the member list differs, the list takes precedence and the server logs a warning.",
            Default = "the role in the member list",
            Accepts = static text => text.Length == 0 || IsRole(text),
            Apply = static (options, text) => options.Ensemble.PeerType = text.Length == 0 ? null : Enum.Parse<QuorumRole>(text, ignoreCase: true),
            Show = static options => options.Ensemble.PeerType?.ToString().ToLowerInvariant() ?? "",
        },
        Setting.Switch("quorumListenOnAllIPs", o => o.Ensemble.ListenOnAllAddresses, (o, v) => o.Ensemble.ListenOnAllAddresses = v,
            "Whether the quorum and election ports listen on all interfaces instead of only the member's own address."),
        Setting.Milliseconds("leader.maxTimeToWaitForEpoch", (-1, int.MaxValue), o => Shown(o.Ensemble.MaxTimeToWaitForEpoch),
            (o, v) => o.Ensemble.MaxTimeToWaitForEpoch = Optional(v),
            "Has no effect. A new leader steps down if too few followers connect within about 2 seconds.")
            with { Aliases = ["maxTimeToWaitForEpoch"] },
    ])
    { Check = static (options, report) => CheckStoredMembers(options.Ensemble, report) };

    public static SettingGroup Election { get; } = new("Election",
    [
        new()
        {
            Key = "electionAlg",
            Range = "3",
            Description = "The election algorithm. Only 3 is supported.",
            Accepts = static text => text == "3",
            Apply = static (_, _) => { },
            Show = static _ => "3",
        },
        Setting.Milliseconds("cnxTimeout", (1, int.MaxValue), o => o.Ensemble.ElectionConnectTimeout, (o, v) => o.Ensemble.ElectionConnectTimeout = v,
            "The timeout for opening an election connection, per address of the other server."),
        Setting.Milliseconds("quorumCnxnTimeoutMs", (-1, int.MaxValue), o => Shown(o.Ensemble.ElectionHandshakeTimeout),
            (o, v) => o.Ensemble.ElectionHandshakeTimeout = Optional(v),
            "How long a peer can take to identify itself on an election connection. -1 means `syncLimit` ticks."),
        Setting.Number("electionPortBindRetry", "attempts", (0, int.MaxValue), o => o.Ensemble.ElectionBindAttempts,
            (o, v) => o.Ensemble.ElectionBindAttempts = (int)v,
            "The number of attempts to bind the election port, one per second. 0 means no limit."),
        Setting.Switch("tcpKeepAlive", o => o.Ensemble.ElectionKeepAlive, (o, v) => o.Ensemble.ElectionKeepAlive = v,
            "Whether quorum connections use TCP keep-alive. Election connections always do."),
        Setting.Milliseconds("fastleader.minNotificationInterval", (1, int.MaxValue), o => o.Ensemble.MinNotificationInterval,
            (o, v) => o.Ensemble.MinNotificationInterval = v, "The delay before votes are first resent. The delay then doubles each time."),
        Setting.Milliseconds("fastleader.maxNotificationInterval", (1, int.MaxValue), o => o.Ensemble.MaxNotificationInterval,
            (o, v) => o.Ensemble.MaxNotificationInterval = v,
            "The maximum delay before votes are resent. Non-voting servers wait at most 5000 ms."),
    ]);

    private static void CheckStoredMembers(EnsembleOptions ensemble, ConfigurationReport report)
    {
        report.Require(
            !ensemble.MembersInDataDirectory || ensemble is { ConfigurationFile: not null, DynamicFile: null },
            "coordination.membersInDataDir requires a zoo.cfg file with server.N lines and without dynamicConfigFile");
        report.Require(
            !ensemble.BootstrapsWhenAllEmpty || ensemble.MembersInDataDirectory,
            "coordination.bootstrapWhenAllEmpty requires coordination.membersInDataDir=true");
    }

    private static bool IsRole(string text) => Enum.GetNames<QuorumRole>().Contains(text, StringComparer.OrdinalIgnoreCase);

    private static TimeSpan? Optional(TimeSpan value) => value < TimeSpan.Zero ? null : value;

    private static TimeSpan Shown(TimeSpan? value) => value ?? TimeSpan.FromMilliseconds(-1);
}
