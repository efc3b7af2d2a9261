using System.Buffers.Binary;
using System.Text;

namespace Coordination.Server.Configuration;

/// <summary>Reads principals and realms from keytabs and <c>krb5.conf</c>. The system library reads the keys.</summary>
internal static class KerberosFiles
{
    private const int MaxKeytabLength = 16 << 20;

    /// <summary>Lists the principals in a keytab, each once.</summary>
    /// <exception cref="ServerConfigurationException">The file cannot be read or is not a keytab.</exception>
    public static List<string> PrincipalsIn(string keytab)
    {
        try
        {
            ReadOnlySpan<byte> rest = new FileInfo(keytab).Length is > 0 and <= MaxKeytabLength ? File.ReadAllBytes(keytab) : [];
            if (rest is not [5, 2, ..])
                throw new IOException("It is not a keytab file.");

            // Each keytab entry has a length prefix. A negative length marks a deleted entry, and zero marks the end of the file.
            List<string> principals = [];
            rest = rest[2..];
            while (rest.Length >= sizeof(int) && BinaryPrimitives.ReadInt32BigEndian(rest) is not 0 and var length)
            {
                if (length > 0)
                    principals.Add(Principal(rest.Slice(sizeof(int), length)));
                rest = rest[(sizeof(int) + Math.Abs(length))..];
            }

            return [.. principals.Distinct(StringComparer.Ordinal)];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException or OverflowException)
        {
            string reason = e is ArgumentOutOfRangeException or OverflowException ? "It is damaged." : e.Message;
            throw new ServerConfigurationException($"Cannot read the Kerberos key table '{keytab}': {reason}");
        }
    }

    /// <summary>Returns <c>default_realm</c> from a <c>krb5.conf</c>, or null if there is none.</summary>
    /// <param name="file">The file, or null for the one that the system library uses.</param>
    /// <exception cref="ServerConfigurationException">The file exists but cannot be read.</exception>
    public static string? DefaultRealm(string? file)
    {
        string[] files = file is not null ? [file] : (Environment.GetEnvironmentVariable("KRB5_CONFIG") ?? "/etc/krb5.conf").Split(':');
        return files.Where(File.Exists)
            .SelectMany(static path => ServerConfiguration.ReadUncheckedText(path, $"Cannot read the Kerberos configuration '{path}'").Split('\n'))
            .Select(static line => line.Split('=', 2, StringSplitOptions.TrimEntries) is ["default_realm", var realm] ? realm.Trim('"') : null)
            .FirstOrDefault(static realm => realm is not null);
    }

    private static string Principal(ReadOnlySpan<byte> entry)
    {
        string[] components = new string[BinaryPrimitives.ReadUInt16BigEndian(entry)];
        entry = entry[sizeof(ushort)..];
        string realm = Text(ref entry);
        for (int i = 0; i < components.Length; i++)
            components[i] = Text(ref entry);
        return $"{string.Join('/', components)}@{realm}";
    }

    private static string Text(ref ReadOnlySpan<byte> rest)
    {
        ReadOnlySpan<byte> text = rest.Slice(sizeof(ushort), BinaryPrimitives.ReadUInt16BigEndian(rest));
        rest = rest[(sizeof(ushort) + text.Length)..];
        return Encoding.UTF8.GetString(text);
    }
}
