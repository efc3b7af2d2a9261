using System.Globalization;
using Coordination.Server.Storage;

namespace Coordination.Server.Embedded;

/// <summary>
/// Stores the number of voters with the data of an <see cref="EmbeddedEnsemble"/>. Changing it could lose data: after a change from five
/// voters to three, a quorum might lack a write that three of the five acknowledged.
/// </summary>
internal static class EmbeddedVoters
{
    private const string Name = "ensemble.voters";

    /// <summary>Saves the voter count at the first start, before any write is acknowledged, and checks it at later starts.</summary>
    /// <exception cref="ServerConfigurationException">The data was written with a different voter count.</exception>
    /// <exception cref="IOException">The voter count cannot be read or written.</exception>
    public static void Check(string directory, int voters)
    {
        string file = Path.Combine(Path.GetFullPath(directory), Name);
        string wanted = voters.ToString(CultureInfo.InvariantCulture);
        string? kept;
        try
        {
            kept = SmallFile.TryRead(PhysicalDisk.Instance, file)?.Trim();
            if (kept is null)
                SmallFile.Replace(PhysicalDisk.Instance, file + ".new", file, wanted + "\n");
        }
        catch (StorageException e)
        {
            throw new IOException(e.Message, e);
        }

        if (kept is not null && kept != wanted)
        {
            throw new ServerConfigurationException(
                $"Invalid ensemble configuration: the data in '{directory}' belongs to an ensemble of {kept} voters (see '{Name}'). With "
                + $"{wanted} voters, a leader that lacks acknowledged writes could be elected. Start with {kept} voters, or use another "
                + "directory.");
        }
    }
}
