using System.Buffers.Text;
using System.Text.RegularExpressions;
using Coordination.Protocol;

namespace Coordination.Cli.Applications;

/// <summary>Reads and writes ACL entries as <c>scheme:id:permissions</c>, the form that Apache's shell uses.</summary>
internal static partial class AclText
{
    private static readonly (char Letter, Permissions Permission)[] Letters =
        [('c', Permissions.Create), ('d', Permissions.Delete), ('r', Permissions.Read), ('w', Permissions.Write), ('a', Permissions.Admin)];

    // An x509 ID contains commas, so split entries only at a comma that follows permissions and precedes a scheme.
    [GeneratedRegex(@"(?<=:[cdrwa]{1,5})\s*,\s*(?=\w+:)", RegexOptions.IgnoreCase, 10_000)]
    private static partial Regex Separator { get; }

    public static string Format(Acl entry) => $"{entry.Scheme}:{entry.Id}:{Format(entry.Permissions)}";

    public static string Format(Permissions permissions) =>
        string.Concat(Letters.Where(letter => permissions.HasFlag(letter.Permission)).Select(static letter => letter.Letter));

    /// <summary>Whether the server masked the entry's password hash, as it does for clients without the ADMIN permission.</summary>
    public static bool IsMasked(Acl entry) => entry.Scheme == "digest" && entry.Id?.EndsWith(":x", StringComparison.Ordinal) == true;

    /// <summary>Parses ACL entries. Error messages never quote an entry's ID, because a mistyped ID may contain a password.</summary>
    public static Acl[] Parse(IEnumerable<string> texts) =>
        [.. texts.SelectMany(static text => Separator.Split(text.Trim())).Select(ParseEntry)];

    /// <summary>Parses entries from the command line. Unlike an export, it may not name the empty subject, which an unset variable produces.</summary>
    public static Acl[] ParseNew(IEnumerable<string> texts)
    {
        Acl[] acl = Parse(texts);
        return acl.Any(Identity.AdmitsEmptySubject)
            ? throw CliException.Usage("An x509 entry needs a subject, as in x509:CN=orders:r. Otherwise it admits every certificate that has none.")
            : acl;
    }

    private static Acl ParseEntry(string text)
    {
        (int first, int last) = (text.IndexOf(':'), text.LastIndexOf(':'));
        string letters = text[(last + 1)..].ToLowerInvariant();
        if (first <= 0 || first == last || letters.Any(static c => !"cdrwa".Contains(c)))
            throw CliException.Usage("An ACL entry must be scheme:id:permissions with the letters c, d, r, w and a, such as world:anyone:r.");

        Permissions permissions =
            Letters.Where(l => letters.Contains(l.Letter)).Aggregate(Permissions.None, static (all, l) => all | l.Permission);
        var entry = new Acl(permissions, text[..first], text[(first + 1)..last]);

        // Validate the digest hash here. The server accepts any text, but no password would match a malformed hash.
        return entry.Scheme != "digest" || (entry.Id!.Split(':') is [_, var hash] && Base64.IsValid(hash, out int length) && length >= 20)
            ? entry
            : throw CliException.Usage(
                "A digest entry needs a password hash: digest:USER:HASH:permissions. 'coordination acl digest USER' prints it.");
    }
}
