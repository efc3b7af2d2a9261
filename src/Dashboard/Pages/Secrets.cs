using System.Text.RegularExpressions;
using Coordination.Protocol;

namespace Coordination.Dashboard;

/// <summary>Hides secret values in lists, which are often on a shared screen. A viewer can still choose to reveal a value.</summary>
/// <remarks>Key names alone cannot identify every secret, so a value is hidden unless its format shows that it is harmless.</remarks>
internal static partial class Secrets
{
    private const RegexOptions Options = RegexOptions.IgnoreCase | RegexOptions.CultureInvariant | RegexOptions.ExplicitCapture;

    /// <summary>Values up to this length are considered too short to be secrets, because even a PIN has four digits.</summary>
    private const int MaxShortLength = 3;

    /// <summary>Matches values that cannot be secrets: a Boolean, a log level or a duration.</summary>
    [GeneratedRegex(@"\A(true|false|trace|debug|information|warning|error|critical|none|([0-9]{1,3}\.)?[0-9]{1,2}:[0-5][0-9]:[0-5][0-9](\.[0-9]{1,7})?)\z", Options, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex Harmless { get; }

    /// <summary>Matches names that suggest a secret. Their values are hidden even if they are short.</summary>
    [GeneratedRegex("pass|pwd|secret|token|credential|key", Options, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex SecretName { get; }

    public static bool MayBeSecret(string name, string value) =>
        value.Length > 0 && !Harmless.IsMatch(value) && (value.Length > MaxShortLength || SecretName.IsMatch(name));

    /// <summary>Returns an ACL entry's identity without a digest's hash, which would allow guessing the password offline.</summary>
    public static string IdentityOf(Acl entry) =>
        $"{entry.Scheme}:{(entry.Scheme == "digest" ? entry.Id?.Split(':')[0] : entry.Id)}";
}
