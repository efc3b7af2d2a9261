using System.Globalization;
using System.Text;
using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Replication;

namespace Coordination.Server.Diagnostics;

/// <summary>
/// Formats an audit record as Apache ZooKeeper does: <c>key=value</c> fields separated by tabs. Unlike Apache, it escapes text from clients
/// and omits passwords and their hashes.
/// </summary>
internal static class AuditFormat
{
    /// <summary>
    /// The maximum length of the user field. Every write in a multi repeats the field, so a long one could flood the log.
    /// </summary>
    public const int MaxUserLength = 2048;

    private const string DigestScheme = "digest";

    private static readonly (Permissions Permission, char Letter)[] Letters =
    [
        (Permissions.Create, 'c'), (Permissions.Delete, 'd'), (Permissions.Read, 'r'), (Permissions.Write, 'w'), (Permissions.Admin, 'a'),
    ];

    public static string Format(AuditRecord record, string serverUser)
    {
        var line = new StringBuilder(160);
        if (record.Session is { } session)
            line.Append(CultureInfo.InvariantCulture, $"session=0x{session:x}\t");
        AppendField(line, "user", record.Identities is { } identities ? UsersOf(identities) : serverUser);
        AppendField(line, "ip", record.Identities?.FirstOrDefault(static id => id.Scheme == AccessControl.IpScheme).Id);
        AppendField(line, "operation", NameOf(record.Operation));
        AppendField(line, "znode", record.Path);
        AppendField(line, "znode_type", NameOf(record.Mode));
        AppendField(line, "acl", record.Acl is { } acl ? string.Join(',', acl.Select(Describe)) : null);
        return line.Append("result=").Append(NameOf(record.Result)).ToString();
    }

    /// <summary>
    /// Formats the user field. A client can claim any digest user name, so those names come last, where they cannot push a verified
    /// identity past the length limit. Commas in them are replaced, so that one name cannot look like several.
    /// </summary>
    private static string UsersOf(AuthId[] identities)
    {
        var users = new StringBuilder();
        foreach (AuthId id in identities.OrderBy(static id => id.Scheme == DigestScheme))
        {
            string name = AccessControl.UserOf(new Identity(id.Scheme ?? "", id.Id ?? ""));
            if (name.Length == 0)
                continue;

            if (users.Length > 0)
                users.Append(',');
            users.Append(id.Scheme == DigestScheme ? name.Replace(",", "%2C", StringComparison.Ordinal) : name);
            if (users.Length > MaxUserLength)
                return users.ToString(0, MaxUserLength) + "...";
        }

        return users.ToString();
    }

    /// <summary>
    /// Formats an ACL entry, masking the id unless its scheme has no secrets. A digest id contains a password hash, and users often type a
    /// plain password into the id of an <c>auth</c> entry or of a misspelled scheme.
    /// </summary>
    private static string Describe(Acl entry)
    {
        string id = entry.Id ?? "";
        if (id.Length > 0 && entry.Scheme is not ("world" or AccessControl.IpScheme or AccessControl.X509Scheme or AccessControl.SaslScheme))
            id = id[..(id.IndexOf(':', StringComparison.Ordinal) + 1)] + "x";
        string letters = string.Concat(Letters.Where(pair => entry.Permissions.HasFlag(pair.Permission)).Select(static pair => pair.Letter));
        return $"{entry.Scheme}:{id}:{letters}";
    }

    private static void AppendField(StringBuilder line, string key, string? value)
    {
        if (value is null)
            return;

        line.Append(key).Append('=');
        foreach (char character in value)
        {
            _ = character switch
            {
                '\\' => line.Append(@"\\"),
                '\t' => line.Append(@"\t"),
                '\n' => line.Append(@"\n"),
                '\r' => line.Append(@"\r"),
                _ when LogText.IsInvisible(character) => line.Append(CultureInfo.InvariantCulture, $@"\u{(int)character:x4}"),
                _ => line.Append(character),
            };
        }

        line.Append('\t');
    }

    private static string NameOf(AuditOperation operation) => operation switch
    {
        AuditOperation.Create => "create",
        AuditOperation.Delete => "delete",
        AuditOperation.SetData => "setData",
        AuditOperation.SetAcl => "setAcl",
        AuditOperation.Reconfig => "reconfig",
        AuditOperation.Multi => "multiOperation",
        AuditOperation.EphemeralDeletion => "ephemeralZNodeDeletionOnSessionCloseOrExpire",
        AuditOperation.ServerStart => "serverStart",
        AuditOperation.ServerStop => "serverStop",
        _ => throw new ArgumentOutOfRangeException(nameof(operation)),
    };

    private static string NameOf(AuditResult result) => result switch
    {
        AuditResult.Success => "success",
        AuditResult.Failure => "failure",
        _ => "invoked",
    };

    private static string? NameOf(CreateMode? mode) => mode switch
    {
        CreateMode.Persistent => "persistent",
        CreateMode.PersistentSequential => "persistent_sequential",
        CreateMode.Ephemeral => "ephemeral",
        CreateMode.EphemeralSequential => "ephemeral_sequential",
        CreateMode.Container => "container",
        CreateMode.PersistentWithTtl => "persistent_with_ttl",
        CreateMode.PersistentSequentialWithTtl => "persistent_sequential_with_ttl",
        _ => null,
    };
}
