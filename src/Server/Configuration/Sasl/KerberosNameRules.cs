using System.Globalization;
using System.Text.RegularExpressions;

namespace Coordination.Server.Configuration;

/// <summary>
/// Maps a Kerberos principal to the id that ACLs use, as Apache ZooKeeper does. The first <c>auth_to_local</c> rule that matches gives a
/// short name. The host and the realm are then appended again, unless the settings remove them.
/// </summary>
internal sealed partial class KerberosNameRules
{
    private const int TimeoutMilliseconds = 1000;

    private readonly List<Func<string[], string?>> _rules = [];
    private readonly bool _keepsHost;
    private readonly bool _keepsRealm;

    /// <exception cref="ServerConfigurationException">A rule is invalid.</exception>
    public KerberosNameRules(ServerKerberosOptions options, string? defaultRealm)
    {
        (_keepsHost, _keepsRealm) = (!options.RemoveHostFromPrincipal, !options.RemoveRealmFromPrincipal);
        for (string rest = options.NameRules.Trim(); rest.Length > 0;)
        {
            Match rule = RuleSyntax().Match(rest);
            if (!rule.Success)
                throw Invalid(rest, "expected DEFAULT or RULE:[n:format](filter)s/pattern/replacement/");
            try
            {
                _rules.Add(rule.Groups["count"].Success ? Compile(rule) : parts => parts[0] == defaultRealm ? parts[1] : null);
            }
            catch (FormatException e)
            {
                throw Invalid(rule.Value, e.Message);
            }

            rest = rest[rule.Length..].TrimStart();
        }
    }

    /// <summary>Returns the id of an authenticated principal. A principal that no rule maps keeps its full name.</summary>
    public string Map(string principal)
    {
        if (principal.Split('@') is not [var name, var realm] || name.Split('/') is not { Length: 1 or 2 } components)
            return principal;

        string[] parts = [realm, .. components];
        string? shortName = _rules.Select(rule => rule(parts)).FirstOrDefault(static result => result is not null);

        // Apache falls back to the name that the client claims. Do not copy that, or any principal could impersonate any user.
        if (string.IsNullOrEmpty(shortName) || shortName.AsSpan().ContainsAny('/', '@'))
            return principal;
        return shortName + (_keepsHost && components is [_, var host] ? "/" + host : "") + (_keepsRealm ? "@" + realm : "");
    }

    [GeneratedRegex(
        @"^(DEFAULT|RULE:\[(?<count>[0-9]):(?<format>[^\]]*)\](\((?<filter>[^)]*)\))?(s/(?<from>[^/]*)/(?<to>[^/]*)/(?<all>g)?)?)",
        RegexOptions.ExplicitCapture,
        TimeoutMilliseconds)]
    private static partial Regex RuleSyntax();

    [GeneratedRegex(@"\$(?<index>[0-9]*)", RegexOptions.ExplicitCapture, TimeoutMilliseconds)]
    private static partial Regex Placeholder();

    /// <returns>A function from the realm and the components of a principal to its short name, or to null if the rule does not match.</returns>
    private static Func<string[], string?> Compile(Match rule)
    {
        int count = Number(rule.Groups["count"]);
        string format = rule.Groups["format"].Value;
        if (Placeholder().Matches(format).Any(found => found.Groups["index"].Length is 0 or > 9 || Number(found.Groups["index"]) > count))
            throw new FormatException(Invariant($"its format can use only $0 to ${count}"));

        Regex? filter = rule.Groups["filter"] is { Success: true } test ? JavaPattern.Compile(test.Value, isWhole: true) : null;
        Regex? from = rule.Groups["from"] is { Success: true } search ? JavaPattern.Compile(search.Value, isWhole: false) : null;
        string to = from is null ? "" : JavaPattern.Replacement(rule.Groups["to"].Value, from);
        int replacements = rule.Groups["all"].Success ? -1 : 1;
        return parts =>
        {
            if (parts.Length != count + 1)
                return null;
            string name = Placeholder().Replace(format, found => parts[Number(found.Groups["index"])]);

            // Java's regex engine might match this name differently. Return an empty name, so that no later rule maps it by mistake.
            if ((filter ?? from) is not null && !JavaPattern.IsPlain(name))
                return "";
            return filter?.IsMatch(name) == false ? null : from?.Replace(name, to, replacements) ?? name;
        };
    }

    private static int Number(Group digit) => int.Parse(digit.ValueSpan, CultureInfo.InvariantCulture);

    private static ServerConfigurationException Invalid(string rule, string reason) => new($"security.auth_to_local: cannot use '{rule}': {reason}");
}
