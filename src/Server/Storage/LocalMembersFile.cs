using System.Globalization;
using System.Net;
using Coordination.Protocol;

namespace Coordination.Server.Storage;

/// <param name="Id">The id of the server that used the list.</param>
/// <param name="IsOriginal">Whether it was recorded on this host and in this directory. Otherwise the data may be a copy.</param>
internal sealed record LocalMembers(long Id, QuorumConfiguration Members, bool IsOriginal);

/// <summary>
/// Records a member's last list, with or without a version, and where the member ran. It is separate from <c>members.last</c>, because a
/// list without a version must not replace the versioned one there.
/// </summary>
internal sealed class LocalMembersFile(IDisk disk, string dataDirectory)
{
    private readonly string _directory = Path.GetFullPath(dataDirectory);

    private string FilePath => Path.Combine(_directory, "members.local");

    /// <summary>Reads the record, or returns null if there is none.</summary>
    /// <exception cref="StorageException">The file is damaged or unreadable.</exception>
    public LocalMembers? Read()
    {
        if (SmallFile.TryRead(disk, FilePath) is not { } text)
            return null;

        string[] lines = text.ReplaceLineEndings("\n").Split('\n');
        if (!long.TryParse(ValueOf("myid="), NumberStyles.None, CultureInfo.InvariantCulture, out long id))
            throw Damaged();

        bool isSameHost = ValueOf("host=").Equals(Dns.GetHostName(), StringComparison.OrdinalIgnoreCase);
        try
        {
            var members = QuorumConfiguration.Parse(string.Join('\n', lines.Where(static line => QuorumConfiguration.IsKey(line.Split('=')[0]))));
            return new(id, members, isSameHost && DirectoryIdentity.AreSame(ValueOf("path="), _directory));
        }
        catch (Exception e) when (e is QuorumConfigurationException or ArgumentException)
        {
            throw Damaged();
        }

        string ValueOf(string key) => Array.Find(lines, line => line.StartsWith(key, StringComparison.Ordinal))?[key.Length..] ?? throw Damaged();
    }

    public void Keep(long id, QuorumConfiguration members)
    {
        string text = Invariant($"myid={id}\nhost={Dns.GetHostName()}\npath={_directory}\n") + members.ToFileText(withVersion: true);
        if (SmallFile.TryRead(disk, FilePath) != text)
            SmallFile.Replace(disk, FilePath + DynamicConfigurationFiles.UnfinishedSuffix, FilePath, text);
    }

    public void Clear() => SmallFile.Remove(disk, FilePath);

    private DataDirectoryException Damaged() => new($"'{FilePath}' is damaged. You can delete it.");
}
