using System.Globalization;
using System.Text;
using Coordination.Cli.Certificates;
using Coordination.Protocol;
using Coordination.Server.Storage;

namespace Coordination.Cli.Servers;

/// <summary>The folder that <c>init</c> or <c>members prepare</c> wrote for a member, and the settings in its <c>zoo.cfg</c>.</summary>
internal sealed class MemberFolder
{
    public const string TlsPortKey = "secureClientPort";
    public const string AdminPortKey = "admin.serverPort";
    public const string InitializeFile = "data/initialize";

    private const string HeadingEnd = ". The server rewrites this file when the members change.";
    private const string CertificateSuffix = "/member.pem";

    private readonly string _directory;
    private readonly string _text;
    private readonly List<PropertyEntry> _entries;

    private MemberFolder(string directory)
    {
        _directory = directory;
        _text = InputFile.ReadServerSettings(PathOf("zoo.cfg"));
        _entries = EditedText.ParseProperties(_text);
    }

    public string Name => Path.GetFileName(_directory);

    public IEnumerable<string> Keys => _entries.Select(static entry => entry.Key).Distinct(StringComparer.Ordinal);

    public int? TlsPort => Port(TlsPortKey);

    public int? AdminPort => Port(AdminPortKey);

    /// <summary>Where the member's host keeps these files, or null if the settings no longer name the certificate as <c>init</c> does.</summary>
    public string? ConfigDirectory =>
        Setting("ssl.keyStore.location") is { } file && file == Setting("ssl.quorum.keyStore.location") && file.EndsWith(CertificateSuffix, StringComparison.Ordinal)
            ? file[..^CertificateSuffix.Length]
            : null;

    /// <summary>Whether the member runs on this machine, from this folder.</summary>
    public bool RunsInPlace => Path.GetFileName(ConfigDirectory) == Path.GetFileName(_directory);

    /// <summary>Whether the settings name this folder as the one from which the server runs.</summary>
    public bool IsInUse => ConfigDirectory == Path.GetFullPath(_directory).Replace('\\', '/');

    /// <summary>The member list in <c>zoo.cfg</c>, or in this folder's dynamic file that it names. Null if the list is missing or invalid.</summary>
    public QuorumConfiguration? Members
    {
        get
        {
            try
            {
                if (Setting(DynamicConfigurationFiles.Key) is not { } dynamic)
                    return QuorumConfiguration.Parse(_entries.Where(static entry => QuorumConfiguration.IsKey(entry.Key)));

                string file = PathOf(Path.GetFileName(dynamic));
                return File.Exists(file) ? QuorumConfiguration.Parse(InputFile.ReadServerSettings(file)) : null;
            }
            catch (QuorumConfigurationException)
            {
                return null;
            }
        }
    }

    public static string NameOf(long id) => Invariant($"member-{id}");

    /// <summary>Reads a member's folder, or returns null if it has no <c>zoo.cfg</c>.</summary>
    public static MemberFolder? Find(string ensemble, string name) =>
        Path.Combine(ensemble, name) is var directory && File.Exists(Path.Combine(directory, "zoo.cfg")) ? new(directory) : null;

    public static bool IsCertificateFor(string file, string host) =>
        CertificateFile.TryDescribe(file) is not null
        && CertificateFile.HostsOf(CertificateFile.Read(file)).Contains(host, StringComparer.OrdinalIgnoreCase);

    public string PathOf(string file) => Path.Combine(_directory, file);

    public string? Setting(string key) => _entries.Where(entry => entry.Key == key).Select(ValueOf).LastOrDefault();

    /// <summary>Returns the files in <see cref="ConfigDirectory"/> that the settings name, besides the member list.</summary>
    public IEnumerable<string> NamedFiles() =>
        from entry in _entries
        where !IsMembership(entry.Key) && ValueOf(entry).StartsWith($"{ConfigDirectory}/", StringComparison.Ordinal)
        select ValueOf(entry)[(ConfigDirectory!.Length + 1)..];

    public bool Lists(QuorumConfiguration members) => Members?.HasSameMembers(members) == true;

    public bool HasCertificateFor(string host) => IsCertificateFor(PathOf("member.pem"), host);

    /// <summary>Deletes the file that allows a start without data, and returns whether it existed.</summary>
    public bool DeleteInitializeFile()
    {
        bool exists = File.Exists(PathOf(InitializeFile));
        if (exists)
            File.Delete(PathOf(InitializeFile));
        return exists;
    }

    /// <summary>Returns the text of <c>zoo.cfg</c> for a member and a member list. Comments and unchanged lines stay as they are.</summary>
    /// <param name="translate">Returns the new value for a key and its value, or null to leave the setting out.</param>
    public string Rewrite(long id, QuorumConfiguration members, Func<string, string, string?> translate)
    {
        Dictionary<int, PropertyEntry> starts = _entries.ToDictionary(static entry => entry.Line - 1);
        string[] lines = _text.TrimEnd('\n').Split('\n');
        var text = new StringBuilder(Invariant($"# Member {id}{HeadingEnd}\n"));
        bool isKept = true;
        for (int i = lines[0].EndsWith(HeadingEnd, StringComparison.Ordinal) ? 1 : 0; i < lines.Length; i++)
        {
            if (starts.TryGetValue(i, out PropertyEntry entry))
            {
                string? value = IsMembership(entry.Key) ? null : translate(entry.Key, ValueOf(entry));
                isKept = value == ValueOf(entry);
                if (!isKept && value is not null)
                    text.Append(entry.Key).Append('=').Append(value).Append('\n');
            }
            else if (i == 0 || !lines[i - 1].EndsWith('\\'))
            {
                isKept = true;
            }

            if (isKept)
                text.Append(lines[i]).Append('\n');
        }

        // A final backslash would continue that line with the first member.
        if (isKept && lines[^1].EndsWith('\\'))
            text.Append('\n');
        return text.Append(members.ToFileText(withVersion: false)).Append('\n').ToString();
    }

    private static bool IsMembership(string key) => QuorumConfiguration.IsKey(key) || key is DynamicConfigurationFiles.Key or "peerType";

    private static string ValueOf(PropertyEntry entry) => EditedText.Unquote(entry.Value);

    private int? Port(string key) => int.TryParse(Setting(key), NumberStyles.None, CultureInfo.InvariantCulture, out int port) ? port : null;
}
