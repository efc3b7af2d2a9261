using System.Globalization;
using Coordination.Protocol;
using Microsoft.Extensions.Configuration;

namespace Coordination.Server.Configuration;

/// <summary>
/// Reads a section of an application's configuration, with the keys of <c>zoo.cfg</c> plus <c>myid</c>. A dotted key can also be written as
/// nested sections.
/// </summary>
internal static class SectionReader
{
    /// <exception cref="ServerConfigurationException">
    /// Keys are unknown or values are invalid. The message has one line for each.
    /// </exception>
    public static void Read(IConfiguration section, CoordinationServerOptions options)
    {
        ConfigurationReport report = new("", options.Warnings);
        SettingsReader reader = new(options, report, corrects: false);
        string home = section is IConfigurationSection { Path: var path } ? path + ConfigurationPath.KeyDelimiter : "";
        foreach ((string name, string? value) in section.AsEnumerable(makePathsRelative: true))
        {
            // A key that only contains other keys has no value.
            if (value is null || name.Length == 0)
                continue;

            string where = home + name;
            string key = name.Replace(ConfigurationPath.KeyDelimiter, ".", StringComparison.Ordinal);
            report.Collect(() =>
            {
                if (!TryApplyMember(key, value.Trim(), where, options.Ensemble) && !reader.Apply(ServerSettings.SpellingOf(key), value.Trim(), where))
                    report.Add($"{where}: unknown setting. Use myid or a zoo.cfg key such as dataDir, clientPort or server.1");
            });
        }

        reader.Complete();
        report.ThrowIfRefused();
    }

    /// <summary>Applies <c>myid</c> or a key of the member list.</summary>
    /// <returns>False for any other key.</returns>
    /// <exception cref="ServerConfigurationException">The value is invalid.</exception>
    public static bool TryApplyMember(string key, string value, string where, EnsembleOptions ensemble)
    {
        string[] parts = key.ToLowerInvariant().Split('.');
        bool isNumbered = long.TryParse(parts.ElementAtOrDefault(1), NumberStyles.None, CultureInfo.InvariantCulture, out long id);
        try
        {
            switch (parts)
            {
                case ["myid"]:
                    ensemble.MyId = Number(value);
                    return true;
                case ["server", _] when isNumbered:
                    ensemble.Servers[id] = EnsembleMemberOptions.Parse(value);
                    return true;
                case ["server", _, var property] when isNumbered:
                    SetProperty(ensemble, id, property, value);
                    return true;
                case ["group", _] when isNumbered:
                    ensemble.Groups[id] = [.. value.Split(':').Select(Number)];
                    return true;
                case ["weight", _] when isNumbered:
                    ensemble.Weights[id] = Number(value);
                    return true;
                case ["server" or "group" or "weight", ..]:
                    throw new FormatException("the key must be server.N, group.N or weight.N, where N is a number");
                default:
                    return false;
            }
        }
        catch (FormatException e)
        {
            throw new ServerConfigurationException($"{where}: '{value}' is not allowed: {e.Message}");
        }
    }

    /// <summary>Applies one property of a member that is configured as a subsection instead of a <c>server.N</c> string.</summary>
    private static void SetProperty(EnsembleOptions ensemble, long id, string property, string value)
    {
        if (!ensemble.Servers.TryGetValue(id, out EnsembleMemberOptions? member))
            ensemble.Servers[id] = member = new EnsembleMemberOptions();
        switch (property)
        {
            case "host":
                member.Host = value;
                break;
            case "quorumport":
                member.QuorumPort = (int)Math.Min(Number(value), int.MaxValue);
                break;
            case "electionport":
                member.ElectionPort = (int)Math.Min(Number(value), int.MaxValue);
                break;
            case "role":
                member.Role = Enum.TryParse(value, ignoreCase: true, out QuorumRole role) && Enum.IsDefined(role)
                    ? role
                    : throw new FormatException("the role must be participant or observer");
                break;
            case "clientaddress":
                member.ClientAddress = value;
                break;
            case "secureclientaddress":
                member.SecureClientAddress = value;
                break;
            default:
                throw new FormatException("the valid keys of a member are host, quorumPort, electionPort, role, clientAddress and secureClientAddress");
        }
    }

    private static long Number(string text) => long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long number)
        ? number
        : throw new FormatException($"'{text}' is not a non-negative integer");
}
