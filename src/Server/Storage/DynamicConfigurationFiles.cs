using System.Globalization;
using System.Text;
using Coordination.Protocol;

namespace Coordination.Server.Storage;

/// <summary>
/// The files beside <c>zoo.cfg</c> in which a member stores the ensemble's configuration, as Apache does. The static file points to the
/// committed configuration, <c>zoo.cfg.dynamic.HEX</c>. A proposal that is not known to be committed is in <c>zoo.cfg.dynamic.next</c>.
/// These files are written only if <c>reconfigEnabled</c> is set (ZOOKEEPER-2819).
/// </summary>
internal sealed class DynamicConfigurationFiles(IDisk disk, string configurationFile)
{
    /// <summary>The key in <c>zoo.cfg</c> (the static file) that names the dynamic configuration file.</summary>
    public const string Key = "dynamicConfigFile";

    public const string UnfinishedSuffix = ".tmp";

    private const string SecurePortKey = "secureClientPort";

    private readonly string _static = Path.GetFullPath(configurationFile);

    public string NextPath => _static + ".dynamic.next";

    public string BackupPath => _static + ".bak";

    /// <summary>Parses the version at the end of a dynamic file's name. Returns 0 if there is none.</summary>
    public static long VersionOf(string path)
    {
        string name = Path.GetFileName(path);
        int dot = name.LastIndexOf('.');
        return dot >= 0 && long.TryParse(name.AsSpan(dot + 1), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out long version)
            ? version
            : 0;
    }

    /// <summary>The path of the dynamic file for a committed configuration version.</summary>
    public string PathOf(long version) => string.Create(CultureInfo.InvariantCulture, $"{_static}.dynamic.{version:x}");

    /// <summary>Reads the configuration that the static file points to.</summary>
    /// <param name="path">The value of <see cref="Key"/>.</param>
    /// <exception cref="DataDirectoryException">The file is missing or is not a valid configuration.</exception>
    public QuorumConfiguration ReadCommitted(string path)
    {
        string text = SmallFile.TryRead(disk, path)
            ?? throw new DataDirectoryException($"'{path}' does not exist, but '{_static}' names it as {Key}.");
        List<PropertyEntry> entries = EditedText.ParseProperties(text);
        if (entries.Exists(static entry => entry.Key == "version"))
            throw new DataDirectoryException(
                $"'{path}' must not contain a version line. The version belongs after the last dot of the file name.");
        return Parse(path, () => QuorumConfiguration.Parse(entries)).WithVersion(VersionOf(path));
    }

    /// <summary>Reads the proposed configuration. Returns null if there is none.</summary>
    /// <exception cref="DataDirectoryException">The file is not a valid configuration.</exception>
    public QuorumConfiguration? ReadNext() => ReadWhole(disk, NextPath);

    /// <summary>
    /// Reads the configuration that a proposal replaces: the newest one committed before it. The static file points to that configuration,
    /// unless an operator has since written another member list there.
    /// </summary>
    /// <returns>Null if this member has no earlier committed configuration.</returns>
    /// <exception cref="DataDirectoryException">The file is not a valid configuration.</exception>
    public QuorumConfiguration? ReadReplacedBy(QuorumConfiguration proposed) => ReadNewest(version => version < proposed.Version);

    /// <summary>Reads the committed configuration with the highest version that meets a condition, or returns null if there is none.</summary>
    /// <exception cref="DataDirectoryException">The file is not a valid configuration.</exception>
    public QuorumConfiguration? ReadNewest(Func<long, bool> isWanted)
    {
        long newest = ListVersions().Where(isWanted).DefaultIfEmpty().Max();
        return newest > 0 ? ReadCommitted(PathOf(newest)) : null;
    }

    /// <summary>Reads a configuration file that includes its version. Returns null if the file does not exist.</summary>
    /// <exception cref="DataDirectoryException">The file is not a valid configuration.</exception>
    public static QuorumConfiguration? ReadWhole(IDisk disk, string path) =>
        SmallFile.TryRead(disk, path) is { } text ? Parse(path, () => QuorumConfiguration.Parse(text)) : null;

    public void SaveNext(QuorumConfiguration configuration) => Replace(NextPath, configuration.ToFileText(withVersion: true));

    /// <summary>Deletes a proposed configuration that can no longer be committed.</summary>
    public void DeleteNext() => SmallFile.Remove(disk, NextPath);

    /// <summary>Deletes the proposed configuration and the committed ones that an operator has replaced with an older or unversioned one.</summary>
    public void DeleteNewerThan(QuorumConfiguration configuration)
    {
        DeleteNext();
        foreach (long version in ListVersions().Where(version => version > configuration.Version))
            SmallFile.Remove(disk, PathOf(version));
    }

    /// <summary>
    /// Saves a committed configuration in three steps: writes the dynamic file, points the static file to it, and deletes the proposal
    /// unless it is newer. After a crash between two steps, the older configuration and the proposal both still exist.
    /// </summary>
    /// <param name="dropsClientPort">
    /// Whether to remove clientPort from the static file, because the server.N line has a client address.
    /// </param>
    /// <param name="securePort">
    /// The TLS port in the server.N line, to store as secureClientPort. Apache removes that key instead. A server without it would open the
    /// default plain-text port if a later list omitted the TLS port.
    /// </param>
    public void SaveCommitted(QuorumConfiguration configuration, bool dropsClientPort, int? securePort = null)
    {
        string path = PathOf(configuration.Version);
        Replace(path, configuration.ToFileText(withVersion: false));
        string text = SmallFile.TryRead(disk, _static) ?? throw new DataDirectoryException($"'{_static}' no longer exists.");
        Replace(_static, Rewrite(text, path, dropsClientPort, securePort));
        if (ReadNext() is { } next && next.Version <= configuration.Version)
            DeleteNext();
    }

    /// <summary>Backs up the static file. Call it once, before the first rewrite, while the file still contains the member list.</summary>
    public void BackUp()
    {
        if (SmallFile.TryRead(disk, _static) is not { } text)
            return;

        try
        {
            Replace(BackupPath, text);
        }
        catch (DiskException denied) when (denied.IsDenied)
        {
            throw new DiskException(
                denied,
                $"With reconfigEnabled=true, the server stores the member list beside its zoo.cfg. Make the folder '{Path.GetDirectoryName(_static)}' "
                + "writable for the server's user. In a container, mount the whole folder, and not read-only. See docs/server/deploying.md.");
        }
    }

    /// <summary>
    /// Returns the static file's text with a pointer to the dynamic file in place of the member list and the settings derived from it.
    /// Unlike Apache, this preserves comments and the order of the other lines.
    /// </summary>
    /// <param name="dropsClientPort">Whether to remove the client port and address too.</param>
    public static string Rewrite(string text, string dynamicPath, bool dropsClientPort, int? securePort = null)
    {
        string[] lines = text.ReplaceLineEndings("\n").TrimEnd('\n').Split('\n');
        List<PropertyEntry> entries = EditedText.ParseProperties(text.ReplaceLineEndings("\n"));
        StringBuilder kept = new(text.Length + dynamicPath.Length);
        int entry = 0;
        bool isDropped = false;
        for (int i = 0; i < lines.Length; i++)
        {
            // Keep or drop a continuation line together with its property. Keep comments and blank lines, unless they are inside a value.
            if (entry < entries.Count && entries[entry].Line == i + 1)
                isDropped = IsDropped(entries[entry++].Key, dropsClientPort, dropsSecurePort: securePort is not null);
            else if (i == 0 || !lines[i - 1].EndsWith('\\'))
                isDropped = false;
            if (!isDropped)
                kept.Append(lines[i]).Append('\n');
        }

        if (securePort is not null)
            kept.Append(CultureInfo.InvariantCulture, $"{SecurePortKey}={securePort}\n");

        // Use forward slashes, because a backslash starts an escape in a properties file.
        string value = dynamicPath.Replace('\\', '/');
        return kept.Append(Key).Append('=').Append(value).Append('\n').ToString();
    }

    private static bool IsDropped(string key, bool dropsClientPort, bool dropsSecurePort) =>
        key.StartsWith("server.", StringComparison.Ordinal) || key.StartsWith("group", StringComparison.Ordinal)
        || key.StartsWith("weight", StringComparison.Ordinal) || key.StartsWith(Key, StringComparison.Ordinal)
        || key.StartsWith("peerType", StringComparison.Ordinal)
        || (dropsSecurePort && key == SecurePortKey)
        || (dropsClientPort && key.StartsWith("clientPort", StringComparison.Ordinal));

    private static QuorumConfiguration Parse(string path, Func<QuorumConfiguration> parse)
    {
        try
        {
            return parse();
        }
        catch (QuorumConfigurationException wrong)
        {
            throw new DataDirectoryException($"'{path}' is not a valid ensemble configuration: {wrong.Message}");
        }
    }

    private long[] ListVersions() =>
    [
        .. from file in disk.List(Path.GetDirectoryName(_static)!)
           let version = VersionOf(file.Name)
           where file.Name == Path.GetFileName(PathOf(version))
           select version,
    ];

    private void Replace(string path, string text) => SmallFile.Replace(disk, path + UnfinishedSuffix, path, text, model: _static);
}
