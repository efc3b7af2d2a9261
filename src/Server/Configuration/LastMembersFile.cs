using Coordination.Protocol;
using Coordination.Server.Storage;

namespace Coordination.Server.Configuration;

/// <summary>
/// The last member list that a server with a <c>zoo.cfg</c> has used, in its data directory. A deployment can delete the files beside
/// <c>zoo.cfg</c>, and a list that came without a transaction, as after a restore, reaches the stored tree only with the next snapshot.
/// </summary>
internal sealed class LastMembersFile(IDisk disk, string dataDirectory)
{
    private readonly string _path = Path.Combine(Path.GetFullPath(dataDirectory), "members.last");

    /// <summary>Reads the list, or returns null if there is none.</summary>
    /// <exception cref="DataDirectoryException">The file is not a member list.</exception>
    public QuorumConfiguration? Read() => DynamicConfigurationFiles.ReadWhole(disk, _path);

    public void Keep(QuorumConfiguration members)
    {
        string text = members.ToFileText(withVersion: true);
        if (SmallFile.TryRead(disk, _path) != text)
            SmallFile.Replace(disk, _path + DynamicConfigurationFiles.UnfinishedSuffix, _path, text);
    }
}
