using System.Globalization;

namespace Coordination.Server.Storage;

/// <summary>
/// The <c>myid</c> file, which holds the ID of the member that owns a data directory. The operator writes it, or the server does if its
/// options specify an ID. A member must never use another member's directory, because it would inherit that member's votes and
/// acknowledgements.
/// </summary>
internal static class MyIdFile
{
    public const string Name = "myid";

    /// <summary>
    /// The largest member ID when <c>extendedTypesEnabled</c> is set. The ID is the top byte of session IDs, and a top byte of 255 in an
    /// ephemeral owner marks a TTL znode.
    /// </summary>
    public const long MaxWithExtendedTypes = 254;

    /// <summary>Reads the ID from the first line that is not blank or a comment. <c>extendedTypes</c> lowers the maximum ID.</summary>
    /// <exception cref="DataDirectoryException">The file is missing or does not contain a valid ID.</exception>
    public static long Read(IDisk disk, string dataDirectory, bool extendedTypes)
    {
        string path = Path.Combine(dataDirectory, Name);
        string text = SmallFile.TryRead(disk, path)
            ?? throw new DataDirectoryException(
                $"'{path}' is missing. An ensemble member needs this file. Create it with the member's id: the N of its server.N line.");
        return Parse(path, text, extendedTypes);
    }

    /// <summary>Returns the configured ID (<c>wanted</c>), or else the ID in the file. If both exist, they must match.</summary>
    /// <exception cref="DataDirectoryException">There is no valid ID, or the directory belongs to another member.</exception>
    public static long Find(IDisk disk, string dataDirectory, long? wanted, bool extendedTypes)
    {
        if (wanted is not { } id)
            return Read(disk, dataDirectory, extendedTypes);

        string path = Path.Combine(dataDirectory, Name);
        Parse(Name, id.ToString(CultureInfo.InvariantCulture), extendedTypes);
        if (SmallFile.TryRead(disk, path) is { } text && Parse(path, text, extendedTypes) is var owner && owner != id)
        {
            throw new DataDirectoryException(
                Invariant($"This server is configured with id {id}, but '{path}' says that the data directory belongs to server {owner}. Give each ")
                + "member its own directory.");
        }

        return id;
    }

    public static void WriteIfMissing(IDisk disk, string dataDirectory, long id)
    {
        string path = Path.Combine(Path.GetFullPath(dataDirectory), Name);
        if (!disk.Exists(path))
            SmallFile.Replace(disk, path + DynamicConfigurationFiles.UnfinishedSuffix, path, string.Create(CultureInfo.InvariantCulture, $"{id}\n"));
    }

    private static long Parse(string path, string text, bool extendedTypes)
    {
        string line = text.Split('\n').Select(static line => EditedText.Unquote(line)).FirstOrDefault(static line => line.Length > 0) ?? "";
        if (!long.TryParse(line, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long id) || id < 0)
            throw new DataDirectoryException($"The first line of '{path}' must be this member's id, not '{Shown(line)}'.");
        if (extendedTypes && id > MaxWithExtendedTypes)
        {
            throw new DataDirectoryException(
                Invariant($"'{path}' contains the id {id}, but with extendedTypesEnabled the maximum is {MaxWithExtendedTypes}, because session ")
                + "ids store it in one byte.");
        }

        return id;
    }

    private static string Shown(string line) => line.Length <= 40 ? line : line[..40] + "...";
}
