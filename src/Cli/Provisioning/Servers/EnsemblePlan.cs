using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Coordination.Protocol;
using Coordination.Server.Storage;

namespace Coordination.Cli.Servers;

/// <summary>Where one member of a new ensemble runs. The directories are paths on the member's own host.</summary>
internal sealed record PlannedMember(int Id, string Host, PlannedPorts Ports, string ConfigDirectory, string DataDirectory)
{
    /// <summary>The folder that <c>init</c> writes for this member.</summary>
    public string Folder => FolderOf(Id);

    public bool IsLoopback => EnsemblePlan.IsLoopback(Host);

    public static string FolderOf(int id) => Invariant($"member-{id}");
}

internal readonly record struct PlannedPorts(int Client, int Quorum, int Election, int Admin);

/// <summary>The members of a new ensemble, with parsers for the arguments of <c>init</c> that describe them.</summary>
/// <param name="RunsInPlace">Whether the members run on this machine, from the folders that <c>init</c> writes.</param>
internal sealed record EnsemblePlan(IReadOnlyList<PlannedMember> Members, bool RunsInPlace)
{
    public const int DefaultSize = 3;
    public const string DefaultConfigDirectory = "/etc/coordination";
    public const string DefaultDataDirectory = "/var/lib/coordination";

    public string ConnectionString => string.Join(',', Members.Select(static member => new HostPort(member.Host, member.Ports.Client)));

    public string AdminUrls => string.Join(',', Members.Select(static member => $"https://{new HostPort(member.Host, member.Ports.Admin)}"));

    public static bool IsLoopback(string host) =>
        host == "localhost" || (IPAddress.TryParse(host, out IPAddress? ip) && IPAddress.IsLoopback(ip));

    /// <summary>Returns the names that the certificate of a member on this host needs.</summary>
    public static string[] NamesOf(string host) =>
        IsLoopback(host) ? [.. new[] { host, "localhost", "127.0.0.1", "::1" }.Distinct(StringComparer.Ordinal)] : [host];

    public static string[] ParseHostList(string text) => [.. Words(text).Select(ParseHost)];

    /// <summary>Parses the hosts of the members, which must be either all the same or all different.</summary>
    public static string[] ParseHosts(string text, int size)
    {
        string[] hosts = ParseHostList(text);
        if (size == 1)
            return hosts is [_] ? hosts : throw CliException.Usage("With --members 1, --hosts needs one host, such as zk1.example.");

        hosts = hosts is [var only] ? [only, only, only] : hosts;
        if (hosts.Length != size || hosts.Distinct(StringComparer.Ordinal).Count() == 2)
            throw CliException.Usage("--hosts needs three different hosts, such as zk1,zk2,zk3, or one name of this machine.");
        return hosts.Any(IsLoopback) && !hosts.All(IsLoopback)
            ? throw CliException.Usage("--hosts mixes a loopback address with other hosts, which cannot reach it. Use each machine's own name.")
            : hosts;
    }

    /// <summary>Returns a port for each member. On a shared host, a single port expands to consecutive ones.</summary>
    public static int[] ParsePorts(string option, string text, int size, bool shareHost)
    {
        int[] ports = [.. Words(text)
            .Select(static word => int.TryParse(word, NumberStyles.None, CultureInfo.InvariantCulture, out int port) ? port : 0)];
        ports = ports is [var first] ? [.. Enumerable.Range(0, size).Select(i => shareHost ? first + i : first)] : ports;
        if (ports.Length == size && Array.TrueForAll(ports, static port => port is > 0 and <= IPEndPoint.MaxPort))
            return ports;
        throw CliException.Usage(size == 1
            ? $"With --members 1, {option} needs one port from 1 to 65535."
            : $"{option} needs one port, or three separated by commas, and each member's must be from 1 to 65535.");
    }

    /// <summary>Formats a path so that the server parses it from <c>zoo.cfg</c> unchanged.</summary>
    public static string ConfigPath(string path)
    {
        string written = (OperatingSystem.IsWindows() ? path.Replace('\\', '/') : path).TrimEnd('/');
        return written.Any(static c => c == '\\' || char.IsControl(c)) || EditedText.Unquote(written, "#;!") != written
            ? throw CliException.Usage(
                $"A zoo.cfg cannot name the directory '{path}'. Choose one without backslashes, outer spaces, or a space before '#', ';' or '!'.")
            : written;
    }

    /// <summary>Throws if two listeners would share a port.</summary>
    public void RequireDistinctPorts()
    {
        string advice = Members is [_] ? "Give each option its own port." : "Members on one host each take the next port, so leave room for three.";
        HashSet<HostPort> used = [];
        foreach ((_, string host, PlannedPorts ports, _, _) in Members)
        {
            foreach (int port in (int[])[ports.Client, ports.Quorum, ports.Election, ports.Admin])
            {
                if (!used.Add(new(host, port)))
                    throw CliException.Usage(Invariant($"Port {port} is used twice on {host}. {advice}"));
            }
        }
    }

    private static string[] Words(string text) => text.Split([',', ' ', '\t', '\r', '\n'], StringSplitOptions.RemoveEmptyEntries);

    private static string ParseHost(string text)
    {
        string host = text is ['[', .. var inner, ']'] ? inner : text.TrimEnd('.');

        // IPAddress.TryParse is too lenient: it also accepts a plain integer, and an IPv6 address followed by a port.
        if (IPAddress.TryParse(host, out IPAddress? ip))
        {
            bool isExact = ip.AddressFamily == AddressFamily.InterNetworkV6 ? !host.AsSpan().ContainsAny('[', '%') : ip.ToString() == host;
            if (isExact && !ip.Equals(IPAddress.Any) && !ip.Equals(IPAddress.IPv6Any))
                return ip.ToString();
        }
        else if (host.Length <= 253 && host.Split('.').All(static label =>
            label.Length is > 0 and <= 63 && label[0] != '-' && label[^1] != '-'
                && label.All(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_')))
        {
            return host.ToLowerInvariant();
        }

        throw CliException.Usage($"'{text}' is not an ASCII host name or an IP address that others can reach. Give ports with --client-port.");
    }
}
