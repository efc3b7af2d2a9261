using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Replication;
using Coordination.Server.Storage;

namespace Coordination.Server.Configuration;

/// <summary>
/// Finds the last member list that a server with a <c>zoo.cfg</c> has seen committed. Earlier releases saved it only in a dynamic file. Those
/// files outlive the data, and versions start again with new data, so a dynamic file counts only if it fits the data.
/// </summary>
/// <param name="files">Null without reconfiguration, because the server then does not keep these files current.</param>
internal sealed class SavedMembers(LastMembersFile record, DynamicConfigurationFiles? files)
{
    /// <exception cref="DataDirectoryException">The record is damaged.</exception>
    public QuorumConfiguration? ReadWithoutData() => record.Read() ?? ReadDynamic(static _ => true);

    /// <param name="listed">The list in the <c>zoo.cfg</c>. If it has a version, the server has itself pointed the file to its latest list.</param>
    /// <exception cref="DataDirectoryException">The record is damaged.</exception>
    public QuorumConfiguration? Read(RecoveredState state, QuorumConfiguration listed)
    {
        if (state.LastZxid == Zxid.Zero)
            return ReadWithoutData();

        QuorumConfiguration? last = record.Read();
        if (ReconfigOperation.ReadFromTree(state.Tree) is not { Version: > 0 } stored)
            return last ?? ReadDynamic(version => listed.Version == 0 && CameWithoutTransaction(new Zxid(version), state));

        // A dynamic file with the tree's version shows that this list was committed.
        return last?.Version > stored.Version ? last : ReadDynamic(version => version == stored.Version) ?? last;
    }

    /// <summary>Whether a version can be the first list of this history, or a list from before the restore that began it.</summary>
    private static bool CameWithoutTransaction(Zxid version, RecoveredState state) =>
        (version.Counter == 0 && version <= state.LastZxid) || version < EnsembleIdentity.Read(state.Tree, state.LastZxid).ChosenAt;

    private QuorumConfiguration? ReadDynamic(Func<long, bool> hasVersion)
    {
        try
        {
            return files?.ReadNewest(hasVersion);
        }
        catch (DataDirectoryException)
        {
            // The zoo.cfg does not name this file, so its damage must not prevent the start.
            return null;
        }
    }
}
