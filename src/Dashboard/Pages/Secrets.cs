using System.Text.RegularExpressions;
using Coordination.Protocol;

namespace Coordination.Dashboard;

/// <summary>Keeps likely secrets out of lists, which are often on a shared screen. A viewer can still open the znode.</summary>
internal static partial class Secrets
{
    private const RegexOptions Options = RegexOptions.IgnoreCase | RegexOptions.CultureInvariant | RegexOptions.ExplicitCapture;

    [GeneratedRegex("passw|passphrase|pwd|secret|token|credential|connection.?string|keys?([/:]|$)", Options, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex SecretPath { get; }

    [GeneratedRegex(@"(password|pwd|secret|token|key|sig)""?\s{0,8}[=:]|://[^/@\s]{1,200}@|PRIVATE KEY|<masterKey", Options, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex SecretValue { get; }

    /// <param name="name">A path or a configuration key.</param>
    /// <param name="value">Its value.</param>
    public static bool MayBeSecret(string name, string value) => SecretPath.IsMatch(name) || SecretValue.IsMatch(value);

    /// <summary>The hash in a digest ACL allows guessing the password offline.</summary>
    public static string IdentityOf(Acl entry) =>
        $"{entry.Scheme}:{(entry.Scheme == "digest" ? entry.Id?.Split(':')[0] : entry.Id)}";
}
