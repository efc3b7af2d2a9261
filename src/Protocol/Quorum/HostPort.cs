using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace Coordination.Protocol;

/// <summary>The host name or IP address, and the port, on which a server listens.</summary>
/// <param name="Host">The host as written, except that an IPv6 address is in Java's uncompressed form, without brackets.</param>
/// <param name="Port">The port, from 0 to 65535.</param>
public readonly record struct HostPort(string Host, int Port)
{
    /// <summary>Gets a value indicating whether the host is a wildcard address, which other machines cannot connect to.</summary>
    public bool IsWildcard => Host is "0.0.0.0" or "0:0:0:0:0:0:0:0";

    /// <summary>Tries to parse <c>host:port</c> or <c>[address]:port</c>.</summary>
    /// <param name="text">The text to parse.</param>
    /// <param name="value">When this method returns, the parsed value, if parsing succeeded.</param>
    /// <returns><see langword="true"/> if the text is valid; otherwise, <see langword="false"/>.</returns>
    public static bool TryParse(string text, out HostPort value)
    {
        value = default;
        return TrySplit(text, out string host, out string[] rest) && rest.Length == 1 && TryParsePort(rest[0], out int port)
            && (value = new HostPort(host, port)).Host.Length > 0;
    }

    /// <summary>Formats the value as in a configuration, with an IPv6 address in brackets.</summary>
    /// <returns>The host and port.</returns>
    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Bracketed(Host)}:{Port}");

    internal static string Bracketed(string host) => host.Contains(':', StringComparison.Ordinal) ? $"[{host}]" : host;

    /// <summary>Splits a host, which may be in brackets, from the colon-separated fields after it.</summary>
    internal static bool TrySplit(string text, out string host, out string[] rest)
    {
        host = "";
        rest = [];
        if (!text.StartsWith('['))
        {
            string[] parts = text.Split(':');
            host = parts[0];
            rest = parts[1..];
            return true;
        }

        int end = text.IndexOf(']', StringComparison.Ordinal);
        if (end < 0 || (end + 1 < text.Length && text[end + 1] != ':'))
            return false;
        if (!IPAddress.TryParse(text.AsSpan(1, end - 1), out IPAddress? address) || address.AddressFamily != AddressFamily.InterNetworkV6)
            return false;

        host = LongForm(address);
        rest = end + 1 == text.Length ? [] : text[(end + 2)..].Split(':');
        return true;
    }

    internal static bool TryParsePort(string text, out int port) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out port) && port <= ushort.MaxValue;

    /// <summary>
    /// Formats an IPv6 address as Java does (eight groups, no leading zeros), so that it matches the text from Apache peers.
    /// </summary>
    private static string LongForm(IPAddress address)
    {
        if (address.IsIPv4MappedToIPv6)
            return address.MapToIPv4().ToString();

        Span<byte> bytes = stackalloc byte[16];
        address.TryWriteBytes(bytes, out _);
        var groups = new string[8];
        for (int i = 0; i < groups.Length; i++)
            groups[i] = ((bytes[2 * i] << 8) | bytes[(2 * i) + 1]).ToString("x", CultureInfo.InvariantCulture);
        string text = string.Join(':', groups);
        return address.ScopeId == 0 ? text : string.Create(CultureInfo.InvariantCulture, $"{text}%{address.ScopeId}");
    }
}
