using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Replication;
using Coordination.Server.Storage;

namespace Coordination.Server.Configuration;

/// <summary>Stores the member list next to the <c>zoo.cfg</c>, in the files that Apache ZooKeeper uses.</summary>
internal sealed class ConfigurationFiles(DynamicConfigurationFiles files, long sid, bool hasTls = false, LastMembersFile? last = null)
    : IConfigurationStore
{
    /// <summary>
    /// Opens the store for the member list: next to the <c>zoo.cfg</c>, or in the data directory if there is no file. Returns null if
    /// reconfiguration is off.
    /// </summary>
    /// <exception cref="StorageException">The files cannot be written. Failing now is better than during a reconfiguration.</exception>
    public static IConfigurationStore? Open(CoordinationServerOptions options, IDisk disk)
    {
        if (!options.ReconfigEnabled)
            return null;
        if (options.Ensemble.ListFile is not { } file)
            return new EnsembleFile(disk, options.DataDirectory);

        DynamicConfigurationFiles files = new(disk, file);
        if (options.Ensemble.DynamicFile is null)
            files.BackUp();
        return new ConfigurationFiles(files, options.Ensemble.Own!.Id, options.Tls.IsOn, new(disk, options.DataDirectory));
    }

    /// <summary>
    /// Returns a second member list whose quorum is required at startup, in addition to that of the committed list, or null. Usually it is
    /// the list of a reconfiguration that was in progress when the server stopped, and it applies until that reconfiguration is committed
    /// or truncated. A proposed list is saved to its file before it is logged. If the log entry is missing, this server never acknowledged
    /// the list, so the file is ignored.
    /// </summary>
    public static QuorumConfiguration? ProposedOf(EnsembleOptions options, RecoveredState state)
    {
        // Read the list in /zookeeper/config if it is newer than the configured one. Apache servers can commit a list whose quorum this
        // server cannot compute. Ignore such a list, so that it does not prevent startup.
        QuorumConfiguration? shown = NewerOf(options, state) is { } newer && IsCountable(newer) ? newer : null;

        // A reconfiguration removed this server, but an operator has put it back in its configuration. Require a quorum of the newer list
        // until a leader adds the server back. Otherwise its vote could help former members with outdated data form a quorum.
        if (shown is not null && shown.Find(options.Own!.Id) is null)
            return shown;

        // The options may list an older, smaller ensemble whose quorum lacks later writes, so also require a quorum of the list stored in
        // the tree. A zoo.cfg overrides the tree as in Apache, unless OnlyVoterGuard has found it outdated.
        QuorumConfiguration? known = options.ListFile is null || options.NeedsStoredList ? shown : null;
        if (options.Proposed is not { } proposed || proposed.Version <= (known ?? options.Members!).Version)
            return known;

        bool isFirst = new Zxid(proposed.Version).Counter == 0;
        return isFirst || shown?.Version >= proposed.Version ? proposed : known;
    }

    /// <summary>
    /// Returns the committed member list, which is normally the configured one. After a restart during a reconfiguration, it is instead the
    /// saved list that the reconfiguration replaces, because a quorum of that list must agree to the change. Otherwise an edited
    /// <c>zoo.cfg</c> could let a different quorum complete the change and split the ensemble.
    /// </summary>
    /// <param name="proposed">The result of <see cref="ProposedOf"/>.</param>
    public static QuorumConfiguration CommittedOf(EnsembleOptions options, QuorumConfiguration? proposed) =>
        options.Replaced is { } replaced && replaced.Version > options.Members!.Version && replaced.Version < proposed?.Version
            ? replaced
            : options.Members!;

    /// <summary>Finds a server in the member lists, or returns null. A server that is being added is only in the proposed list.</summary>
    public static QuorumMember? FindOwn(QuorumConfiguration members, QuorumConfiguration? proposed, long sid) =>
        members.Find(sid) ?? (proposed?.Version > members.Version ? proposed.Find(sid) : null);

    /// <summary>Returns the member list stored in the tree if it is newer than the configured list, or null.</summary>
    public static QuorumConfiguration? NewerOf(EnsembleOptions options, RecoveredState state) =>
        !options.OverridesStoredList && Operations.ReconfigOperation.ReadFromTree(state.Tree) is { } shown && shown.Version > options.Members!.Version ? shown : null;

    /// <inheritdoc/>
    public void KeepProposed(QuorumConfiguration configuration) => files.SaveNext(configuration);

    /// <inheritdoc/>
    public void KeepCommitted(QuorumConfiguration configuration)
    {
        last?.Keep(configuration);
        QuorumMember? own = configuration.Find(sid);
        files.SaveCommitted(configuration, dropsClientPort: own?.ClientAddress is not null, hasTls ? own?.SecureClientAddress?.Port : null);
    }

    /// <inheritdoc/>
    public void ForgetProposed() => files.DeleteNext();

    private static bool IsCountable(QuorumConfiguration configuration)
    {
        try
        {
            _ = Quorum.Of(configuration);
            return true;
        }
        catch (QuorumConfigurationException)
        {
            return false;
        }
    }
}
