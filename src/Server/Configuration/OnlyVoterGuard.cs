using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Operations;
using Coordination.Server.Replication;
using Coordination.Server.Storage;

namespace Coordination.Server.Configuration;

/// <summary>
/// Keeps a server from leading alone because it got its first <c>zoo.cfg</c> back after the ensemble had grown. The other voters would keep
/// their own leader, and both sides would acknowledge writes. Any other <c>zoo.cfg</c> overrides the stored lists, as in Apache.
/// </summary>
internal sealed class OnlyVoterGuard
{
    private readonly CoordinationServerOptions _options;
    private readonly string _file;
    private readonly DynamicConfigurationFiles _files;
    private readonly LastMembersFile _last;
    private readonly string _permission;
    private readonly QuorumConfiguration _listed;
    private readonly QuorumMember _own;
    private readonly SavedMembers _saved;
    private readonly bool _isPermitted;
    private bool _isRewriteDue;

    /// <summary>Reads the saved member list. It writes nothing, so the data directory need not be locked yet.</summary>
    /// <param name="file">The <c>zoo.cfg</c> that the member list comes from.</param>
    /// <exception cref="StorageException">The saved list cannot be read.</exception>
    public OnlyVoterGuard(CoordinationServerOptions options, IDisk disk, string file)
    {
        _options = options;
        _file = file;
        _files = new(disk, file);
        _last = new(disk, options.DataDirectory);
        _permission = PermissionIn(options.DataDirectory);
        _listed = options.Ensemble.Members!;
        _own = options.Ensemble.Own!;
        _isPermitted = disk.Exists(_permission);
        _saved = new(_last, options.ReconfigEnabled ? _files : null);
        IsOutdatedIfEmpty = !HasOtherVoters(_listed) && !_isPermitted && IfNewer(_saved.ReadWithoutData(), _listed) is { } saved && HasOtherVoters(saved);
    }

    /// <summary>Whether the <c>zoo.cfg</c> is outdated if this server has no data. An <c>initialize</c> file then comes from the same old copy.</summary>
    public bool IsOutdatedIfEmpty { get; }

    private EnsembleOptions Ensemble => _options.Ensemble;

    private string Override =>
        $"If the other voters are stopped for good, create the empty file '{_permission}' and restart this server. Writes that only they have "
        + "are then lost";

    /// <summary>The file that lets a former member serve alone. It is deleted after the last check of a start that reads it.</summary>
    public static string PermissionIn(string dataDirectory) => Path.Combine(Path.GetFullPath(dataDirectory), "lead-alone");

    /// <summary>Changes the ensemble options so that a quorum needs the other voters, if there are any. The data directory must be locked.</summary>
    /// <exception cref="ServerConfigurationException">There are other voters, and this server cannot join them with its settings.</exception>
    public void Apply(RecoveredState state, Action<string> warn)
    {
        if (HasOtherVoters(_listed))
            KeepListed(warn);
        else if (_isPermitted)
            LeadAlone(ReconfigOperation.ReadFromTree(state.Tree), warn);
        else
            RequireOtherVoters(state, warn);
    }

    /// <summary>
    /// Returns true once if <c>zoo.cfg</c> must be rewritten, because this server would lead alone with it after losing its data. Call it
    /// when the ensemble has a leader. Until then, the file must stay as it is, in case the operator meant it.
    /// </summary>
    public bool TakeRewrite() => Interlocked.Exchange(ref _isRewriteDue, false);

    private static QuorumConfiguration? IfNewer(QuorumConfiguration? list, QuorumConfiguration known) => list?.Version > known.Version ? list : null;

    private bool HasOtherVoters(QuorumConfiguration list) => list.Members.Any(member => member.IsParticipant && member.Id != _own.Id);

    private void KeepListed(Action<string> warn)
    {
        if (_listed.Version > 0)
            _last.Keep(_listed);
        if (_isPermitted)
            warn($"The file '{_permission}' had no effect and was deleted, because this server's member list has other voters");
    }

    private void LeadAlone(QuorumConfiguration? stored, Action<string> warn)
    {
        // With the version of the tree's list, the decision also holds at later starts, when the tree may still show that list.
        _last.Keep(_listed.WithVersion(Math.Max(_listed.Version, stored?.Version ?? 0)));
        _files.DeleteNewerThan(_listed);
        Ensemble.Proposed = null;
        Ensemble.OverridesStoredList = true;
        warn($"This server is now the only voter, as the file '{_permission}' allowed. Do not start former voters with their data");
    }

    private void RequireOtherVoters(RecoveredState state, Action<string> warn)
    {
        QuorumConfiguration known = IfNewer(_saved.Read(state, _listed), _listed) ?? _listed;

        // The list in the tree may be uncommitted, so it cannot replace the known one.
        QuorumConfiguration? newer = IfNewer(ReconfigOperation.ReadFromTree(state.Tree), known);
        if (known.Version > 0)
            _last.Keep(known);
        if (HasOtherVoters(known))
        {
            Rejoin(known, warn);
            Ensemble.Members = known;
            _isRewriteDue = true;
        }
        else if (newer is not null && HasOtherVoters(newer))
        {
            Rejoin(newer, warn);
        }
        else if (newer is null)
        {
            Ensemble.OverridesStoredList = true;
        }
    }

    private void Rejoin(QuorumConfiguration newer, Action<string> warn)
    {
        string voters = PeerTrace.NameServers([.. newer.Members.Where(static member => member.IsParticipant).Select(static member => member.Id)]);
        string found = Invariant($"{_file}: this server is listed as the only voter, but it has a newer member list (version {newer.Version:x}) ")
            + $"whose voters are {voters}";
        if (FindObstacle(newer) is { } obstacle)
            throw new ServerConfigurationException($"{found}. It cannot join them, because {obstacle}. Give it its current zoo.cfg. {Override}");

        Ensemble.NeedsStoredList = true;
        warn($"{found}. It needs a quorum of them, and does not lead alone. Replace your outdated copies of this file. {Override}");
    }

    private string? FindObstacle(QuorumConfiguration newer)
    {
        if (!_options.ReconfigEnabled)
            return "reconfigEnabled is off";

        // The data may be a copy, and two servers with one id would both vote.
        return newer.Find(_own.Id) is { } member && !member.Addresses.SequenceEqual(_own.Addresses)
            ? Invariant($"that list gives server {_own.Id} another address, {member.Addresses[0]}")
            : null;
    }
}
