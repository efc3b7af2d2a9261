namespace Coordination.Cli.Applications;

/// <summary>The rules for the name of an application or a person, which becomes a znode, a folder, a file and a certificate's subject.</summary>
internal static class HolderName
{
    private const int MaxLength = 60;
    private const string MemberPrefix = "member-";

    // The certificate of "ca" would replace ca.pem.
    private static readonly string[] Reserved = ["admin", "app", "ca"];

    public static bool IsMember(string name) =>
        name.StartsWith(MemberPrefix, StringComparison.Ordinal) && name[MemberPrefix.Length..] is [_, ..] id && id.All(char.IsAsciiDigit);

    /// <summary>Names that differ only in case collide, because Windows and macOS would give them one folder.</summary>
    public static bool Collide(string left, string right) => left.Equals(right, StringComparison.OrdinalIgnoreCase);

    public static void RequireValid(string name)
    {
        RequireSimple(name);
        if (Reserved.Any(reserved => Collide(reserved, name)) || IsMember(name.ToLowerInvariant()))
            throw CliException.Usage($"The name '{name}' is reserved for the files of 'coordination init'. Choose another name.");
    }

    public static void RequireSimple(string name)
    {
        bool hasValidEnds = name is [_, ..] && char.IsAsciiLetterOrDigit(name[0]) && char.IsAsciiLetterOrDigit(name[^1]);
        if (!hasValidEnds || name.Length > MaxLength || !name.All(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '.'))
            throw CliException.Usage($"'{name}' is not a valid name. Use up to {MaxLength} ASCII letters and digits, with '-', '_' or '.' between them.");
    }
}
