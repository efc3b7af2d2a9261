using Coordination.Protocol;
using Coordination.Server.Configuration;
using Coordination.Server.Storage;

namespace Coordination.Server.Hosting;

/// <summary>
/// Keeps a former member from serving alone, because the rest of its ensemble may serve too, now or later. It covers the starts that
/// <see cref="OnlyVoterGuard"/> cannot judge by a version. The data directory must be locked.
/// </summary>
internal sealed class FormerVotersGuard(CoordinationServerOptions options, IDisk disk, ServerEnvironment environment, Action<string> warn)
{
    private readonly LocalMembersFile _record = new(disk, options.DataDirectory);
    private readonly string _permission = OnlyVoterGuard.PermissionIn(options.DataDirectory);

    private EnsembleOptions Ensemble => options.Ensemble;

    /// <exception cref="ServerConfigurationException">The last member list has other voters.</exception>
    public void AdmitStandalone()
    {
        // With neither a file nor a list, EnsembleResolver has already refused a member's data.
        if (environment.IsEmbedded || (Ensemble.ConfigurationFile is null && Ensemble.Servers.Count == 0))
            return;

        AdmitAlone(ReadLast());
        SmallFile.Remove(disk, _permission);
    }

    /// <summary>Checks and records the lists that a member starts with, and recalls the addresses that they lack.</summary>
    /// <exception cref="ServerConfigurationException">The member would lead alone although its last list has other voters.</exception>
    public void AdmitMember(QuorumConfiguration committed, QuorumConfiguration? proposed)
    {
        if (environment.IsEmbedded)
            return;

        long id = Ensemble.Own!.Id;
        LocalMembers? last = ReadLast();

        // The server replaces the list in zoo.cfg with the leader's, so after a restart only the record has the operator's addresses.
        if (last is { IsOriginal: true })
            Ensemble.Listed = WildcardAddress.Replace(Ensemble.Listed ?? committed, last.Members, id);

        // A list in the data directory is as current as the record, unless an operator has discarded it on purpose.
        bool isListInDataDirectory = options.ReconfigEnabled && Ensemble.ListFile is null && (committed.Version > 0 || Ensemble.OverridesStoredList);
        if (isListInDataDirectory || OtherVoters(committed, id).Length > 0)
        {
            Record(committed);
        }
        else if (proposed is null || OtherVoters(proposed, id).Length == 0)
        {
            AdmitAlone(last);
            if (options.ReconfigEnabled)
                Record(committed);
        }

        SmallFile.Remove(disk, _permission);
    }

    /// <summary>Returns a store that also records each committed list.</summary>
    public IConfigurationStore? Observe(IConfigurationStore? store) =>
        store is null || environment.IsEmbedded ? store : new RecordingStore(store, Record);

    private static QuorumMember[] OtherVoters(QuorumConfiguration list, long id) =>
        [.. list.Members.Where(member => member.IsParticipant && member.Id != id)];

    private void AdmitAlone(LocalMembers? last)
    {
        if (last is null || OtherVoters(last.Members, last.Id) is not { Length: > 0 } others)
            return;

        string voters = string.Join(", ", others.Select(static voter => Invariant($"server {voter.Id} ({voter.Addresses[0].Election})")));
        string found = $"This server's settings list no other voter, but its data belonged to an ensemble with {voters}";
        if (!disk.Exists(_permission))
        {
            throw new ServerConfigurationException(
                $"{found}. It refuses to serve alone, because two clients could then hold one lock. Give it the current member list. If those "
                + $"voters are stopped for good or this data is a copy, create the empty file '{_permission}' and restart. This server then "
                + "lacks the writes that only they have");
        }

        _record.Clear();
        warn($"{found}. It has now left that ensemble, as the file '{_permission}' allowed");
    }

    private LocalMembers? ReadLast()
    {
        try
        {
            // After a rollback, release 0.7.0 records its reconfigurations only in members.last.
            LocalMembers? last = _record.Read();
            LastMembersFile versioned = new(disk, options.DataDirectory);
            return last is { Members.Version: > 0 } && versioned.Read() is { } saved && saved.Version > last.Members.Version
                ? last with { Members = WildcardAddress.Replace(saved, last.Members, last.Id) }
                : last;
        }
        catch (StorageException e)
        {
            warn($"This server starts without checking its former member list: {e.Message}");
            return null;
        }
    }

    private void Record(QuorumConfiguration members)
    {
        try
        {
            _record.Keep(Ensemble.Own!.Id, Ensemble.ForDialing(members));
        }
        catch (StorageException e) when (e is not DiskSyncException)
        {
            // A member with a full disk must still start.
            warn($"Cannot record the member list, so a later start with outdated settings may go unnoticed: {e.Message}");
        }
    }

    private sealed class RecordingStore(IConfigurationStore store, Action<QuorumConfiguration> record) : IConfigurationStore
    {
        public void KeepProposed(QuorumConfiguration configuration) => store.KeepProposed(configuration);

        public void KeepCommitted(QuorumConfiguration configuration)
        {
            record(configuration);
            store.KeepCommitted(configuration);
        }

        public void ForgetProposed() => store.ForgetProposed();
    }
}
