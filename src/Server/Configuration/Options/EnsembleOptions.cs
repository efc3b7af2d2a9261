using System.Globalization;
using Coordination.Protocol;
using Coordination.Server.Configuration;

namespace Coordination.Server;

/// <summary>
/// The settings that make a server a member of an ensemble. If <see cref="Servers"/> is empty, the server is standalone and ignores these
/// settings, but it does not start if <see cref="MyId"/> is set or its data directory belongs to a member. The corresponding <c>zoo.cfg</c>
/// keys are given in parentheses.
/// </summary>
/// <remarks>
/// After a reconfiguration, a member stores the committed member list in <c>ensemble.dynamic</c> in its data directory. From then on, that
/// file overrides <see cref="Servers"/>, <see cref="Groups"/> and <see cref="Weights"/>.
/// </remarks>
public sealed class EnsembleOptions
{
    /// <summary>This server's id (<c>myid</c>), which must be a key in <see cref="Servers"/>.</summary>
    /// <value>0 or more, or null to read the id from the <c>myid</c> file in the data directory. Default: null.</value>
    public long? MyId { get; set; }

    /// <summary>All members by id, including this server (<c>server.N</c>). Use the same list on every member.</summary>
    /// <value>
    /// More than one participant, unless <see cref="StandaloneEnabled"/> is false. Default: empty, so the server is standalone.
    /// </value>
    public IDictionary<long, EnsembleMemberOptions> Servers { get; } = new SortedDictionary<long, EnsembleMemberOptions>();

    /// <summary>
    /// The groups of a hierarchical quorum (<c>group.N</c>). A quorum needs a majority of the groups, and a majority of the weight within
    /// each of those groups. Every participant must be in one group.
    /// </summary>
    /// <value>Participant ids by group id. Default: empty, so a quorum is a majority of the participants.</value>
    public IDictionary<long, IReadOnlyList<long>> Groups { get; } = new SortedDictionary<long, IReadOnlyList<long>>();

    /// <summary>
    /// The weight of each participant's vote within its group (<c>weight.N</c>). A participant with weight 0 never becomes the leader.
    /// </summary>
    /// <value>Weights of 0 or more by participant id. Unlisted participants have weight 1. Default: empty.</value>
    public IDictionary<long, long> Weights { get; } = new SortedDictionary<long, long>();

    /// <summary>Whether a member list with one participant means a standalone server (<c>standaloneEnabled</c>).</summary>
    /// <value>False for a one-member ensemble that others can join. Default: true.</value>
    public bool StandaloneEnabled { get; set; } = true;

    /// <summary>
    /// The time limit for connecting to and synchronizing with the leader, and for each startup step of a new leader (<c>initLimit</c>).
    /// </summary>
    /// <value>1 or more ticks. Default: 10. A <c>zoo.cfg</c> must set it.</value>
    public int InitLimit { get; set; } = 10;

    /// <summary>How long a member can be silent before it is disconnected (<c>syncLimit</c>).</summary>
    /// <value>1 or more ticks. Default: 5. A <c>zoo.cfg</c> must set it.</value>
    public int SyncLimit { get; set; } = 5;

    /// <summary>
    /// How long the leader's process can be silent before the other members elect a new leader (<c>coordination.heartbeatTimeout</c>). A
    /// member uses this timeout only if both it and the leader have the heartbeat on, and then takes the longer of their two values.
    /// <see cref="SyncLimit"/> always applies too, and is the only limit for Apache ZooKeeper servers.
    /// </summary>
    /// <value>Up to 24 days, or 0 to turn the heartbeat off. Default: 1.5 s.</value>
    public TimeSpan HeartbeatTimeout { get; set; } = TimeSpan.FromMilliseconds(1500);

    /// <summary>The time limit for connecting to the leader (<c>connectToLearnerMasterLimit</c>).</summary>
    /// <value>A number of ticks, or 0 to use <see cref="InitLimit"/>. Default: 0.</value>
    public int ConnectLimit { get; set; }

    /// <summary>
    /// Whether the quorum and election ports listen on all interfaces instead of only the member's own address
    /// (<c>quorumListenOnAllIPs</c>).
    /// </summary>
    /// <value>Default: false.</value>
    public bool ListenOnAllAddresses { get; set; }

    /// <summary>Whether the leader accepts client connections (<c>leaderServes</c>).</summary>
    /// <value>Default: true.</value>
    public bool LeaderServes { get; set; } = true;

    /// <summary>
    /// Whether new sessions are local, that is, known only to the member that opens them (<c>localSessionsEnabled</c>). Use the same value
    /// on all members.
    /// </summary>
    /// <value>Default: false.</value>
    public bool LocalSessions { get; set; }

    /// <summary>
    /// Whether a local session becomes global when it creates its first ephemeral znode (<c>localSessionsUpgradingEnabled</c>).
    /// </summary>
    /// <value>Default: false.</value>
    public bool UpgradeLocalSessions { get; set; }

    /// <summary>
    /// Whether a member without a leader serves reads to clients that allow read-only mode (<c>readonlymode.enabled</c>).
    /// </summary>
    /// <value>Default: false.</value>
    public bool ReadOnlyMode { get; set; }

    /// <summary>
    /// The port on which followers serve observers and to which observers connect (<c>observerMasterPort</c>). 0 turns it off.
    /// </summary>
    /// <value>0 to 65535. Default: 0.</value>
    public int ObserverMasterPort { get; set; }

    /// <summary>
    /// The threshold for sending a lagging member its missing transactions instead of a snapshot (<c>snapshotSizeFactor</c>). The leader
    /// sends the transactions if their total size is below this fraction of the newest snapshot's size.
    /// </summary>
    /// <value>-1 to 1. A negative value always sends a snapshot. Default: 0.33.</value>
    public double SnapshotSizeFactor { get; set; } = 0.33;

    /// <summary>
    /// The maximum size of old transaction logs that are kept only so that lagging members can catch up
    /// (<c>coordination.logForLaggingInKb</c>). A member that lags further is sent a snapshot.
    /// </summary>
    /// <value>0 or more bytes. Default: 1 GiB.</value>
    public long MaxLogForLagging { get; set; } = 1L << 30;

    /// <summary>
    /// How many sets of files the quarantine folder can hold (<c>coordination.quarantineLimit</c>). A member moves damaged or diverged data
    /// files there when it repairs itself. When the folder is full, a member that needs repair does not join the ensemble.
    /// </summary>
    /// <value>0 to 1000. Default: 3.</value>
    public int QuarantineLimit { get; set; } = 3;

    /// <summary>The timeout for opening an election connection (<c>cnxTimeout</c>).</summary>
    /// <value>1 ms to 24 days. Default: 5 s.</value>
    public TimeSpan ElectionConnectTimeout { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>How long a peer can take to identify itself on an election connection (<c>quorumCnxnTimeoutMs</c>).</summary>
    /// <value>0 ms to 24 days; null for <see cref="SyncLimit"/> ticks. Default: null.</value>
    public TimeSpan? ElectionHandshakeTimeout { get; set; }

    /// <summary>The number of attempts to bind the election port, one per second (<c>electionPortBindRetry</c>).</summary>
    /// <value>A number of attempts, or 0 for no limit. Default: 3.</value>
    public int ElectionBindAttempts { get; set; } = 3;

    /// <summary>Whether quorum connections use TCP keep-alive (<c>tcpKeepAlive</c>). Election connections always do.</summary>
    /// <value>Default: false.</value>
    public bool ElectionKeepAlive { get; set; }

    /// <summary>
    /// The delay before votes are first resent (<c>fastleader.minNotificationInterval</c>). The delay then doubles each time.
    /// </summary>
    /// <value>1 ms to 24 days. Default: 200 ms.</value>
    public TimeSpan MinNotificationInterval { get; set; } = TimeSpan.FromMilliseconds(200);

    /// <summary>The maximum delay before votes are resent (<c>fastleader.maxNotificationInterval</c>).</summary>
    /// <value>1 ms to 24 days. Default: 60 s.</value>
    public TimeSpan MaxNotificationInterval { get; set; } = TimeSpan.FromSeconds(60);

    /// <summary>Apache's <c>leader.maxTimeToWaitForEpoch</c>, which is accepted but has no effect.</summary>
    internal TimeSpan? MaxTimeToWaitForEpoch { get; set; }

    /// <summary>Whether every learner gets a snapshot (<c>forceSnapshotSync</c>), for tests.</summary>
    internal bool ForceSnapshots { get; set; }

    /// <summary>The role that <c>zoo.cfg</c> declares with <c>peerType</c>. The member list takes precedence.</summary>
    internal QuorumRole? PeerType { get; set; }

    /// <summary>The file with the member list (<c>dynamicConfigFile</c>), or null if the list is in <c>zoo.cfg</c>.</summary>
    internal string? DynamicFile { get; set; }

    /// <summary>The <c>zoo.cfg</c> that contains or names the member list, or null if there is none.</summary>
    internal string? ConfigurationFile { get; set; }

    /// <summary>
    /// Whether the list of voters is stored in the data directory (<c>coordination.membersInDataDir</c>), so that only a reconfiguration
    /// can change it. The <c>server.N</c> lines in <c>zoo.cfg</c> then provide just the initial list and the members' addresses.
    /// </summary>
    internal bool MembersInDataDirectory { get; set; }

    /// <summary>
    /// Whether a new, empty ensemble is created when all voters are running and none has data (<c>coordination.bootstrapWhenAllEmpty</c>).
    /// </summary>
    internal bool BootstrapsWhenAllEmpty { get; set; }

    /// <summary>The <c>zoo.cfg</c> that the member list comes from, or null if the data directory stores the list.</summary>
    internal string? ListFile => MembersInDataDirectory ? null : ConfigurationFile;

    /// <summary>Whether to discard the member list in the data directory at this startup.</summary>
    internal bool DiscardsStoredList { get; set; }

    /// <summary>Whether <see cref="Members"/> is used even if <c>/zookeeper/config</c> holds a newer member list.</summary>
    internal bool OverridesStoredList { get; set; }

    /// <summary>Whether a newer member list in <c>/zookeeper/config</c> counts although the list comes from a <c>zoo.cfg</c>.</summary>
    internal bool NeedsStoredList { get; set; }

    /// <summary>The member list at startup, or null for a standalone server.</summary>
    internal QuorumConfiguration? Members { get; set; }

    /// <summary>The member list in this server's own settings at startup, which a stored or received list may override.</summary>
    internal QuorumConfiguration? Listed { get; set; }

    /// <summary>This server's member list entry. If the server was removed from the ensemble, <see cref="Members"/> lacks it.</summary>
    internal QuorumMember? Own { get; set; }

    /// <summary>A member list that was proposed before this server stopped and is not known to be committed.</summary>
    internal QuorumConfiguration? Proposed { get; set; }

    /// <summary>
    /// The saved member list that <see cref="Proposed"/> replaces, or null. It differs from <see cref="Members"/> if an operator has edited
    /// the <c>zoo.cfg</c> since the proposal.
    /// </summary>
    internal QuorumConfiguration? Replaced { get; set; }

    /// <summary>Returns a list with the addresses to connect to. A leader that lists itself as 0.0.0.0 sends that address to the others.</summary>
    internal QuorumConfiguration ForDialing(QuorumConfiguration list) => Listed is null ? list : WildcardAddress.Replace(list, Listed, Own!.Id);

    /// <summary>Builds the member list with the <c>zoo.cfg</c> parser, so that options and files follow the same rules.</summary>
    /// <exception cref="QuorumConfigurationException">The list is invalid.</exception>
    internal QuorumConfiguration ToConfiguration() => QuorumConfiguration.Parse(
    [
        .. Servers.Select(static server => Entry("server", server.Key, $"{server.Value}")),
        .. Groups.Select(static group => Entry("group", group.Key, string.Join(':', group.Value))),
        .. Weights.Select(static weight => Entry("weight", weight.Key, weight.Value.ToString(CultureInfo.InvariantCulture))),
    ]);

    private static PropertyEntry Entry(string key, long id, string value) =>
        new(string.Create(CultureInfo.InvariantCulture, $"{key}.{id}"), value, Line: 0);
}
