using Coordination.Protocol;
using Coordination.Server.Tree;

namespace Coordination.Server.Operations;

/// <summary>Checks ACLs and credentials for the schemes world, auth, digest, ip, x509 and sasl, and for the super user.</summary>
internal static class AccessControl
{
    /// <summary>The scheme of an identity that passes every check.</summary>
    public const string SuperScheme = "super";

    public const string IpScheme = "ip";

    /// <summary>The scheme that identifies a client by the subject of its certificate.</summary>
    public const string X509Scheme = "x509";

    public const string SaslScheme = "sasl";

    private const string World = "world";
    private const string Auth = "auth";
    private const string Digest = "digest";
    private const string Anyone = "anyone";

    private static readonly Identity SaslSuper = new(SaslScheme, "super");

    /// <summary>Whether the ACL grants any of the wanted permissions to one of the identities.</summary>
    public static bool Allows(Acl[] acl, Permissions wanted, Identities identities)
    {
        if (ReferenceEquals(acl, AclTable.OpenList) || acl.Length == 0 || identities.BypassesAcls)
            return true;

        foreach (Acl entry in acl)
        {
            if ((entry.Permissions & wanted) != Permissions.None && entry is { Scheme: World, Id: Anyone })
                return true;
        }

        foreach (Acl entry in acl)
        {
            if ((entry.Permissions & wanted) != Permissions.None && Names(acl, entry, wanted, identities))
                return true;
        }

        return false;
    }

    /// <summary>Converts an ACL to its stored form: removes duplicates and replaces <c>auth</c> with the caller's identities.</summary>
    /// <param name="space">
    /// The space left in the log entry. It is checked because <c>auth</c> can make the ACL longer than the request.
    /// </param>
    /// <returns>The ACL, or null if the requested ACL is invalid or does not fit in the log entry.</returns>
    public static Acl[]? Normalize(IReadOnlyList<Acl>? requested, Identities identities, EntryBudget space)
    {
        if (requested is null || requested.Count == 0)
            return null;
        if (requested.Count == 1 && requested[0] == AclTable.OpenList[0])
            return space.TakeEntry(requested[0]) ? AclTable.OpenList : null;

        var list = new List<Acl>(requested.Count);
        var seen = new HashSet<Acl>();
        for (int i = 0; i < requested.Count; i++)
        {
            int before = list.Count;
            if (seen.Add(requested[i]) && !Append(list, requested[i], identities))
                return null;
            while (before < list.Count)
            {
                if (!space.TakeEntry(list[before++]))
                    return null;
            }
        }

        return [.. list];
    }

    /// <summary>Adds credentials to a connection.</summary>
    /// <returns>False if the scheme is unknown or rejects the credentials.</returns>
    public static bool Authenticate(string? scheme, byte[]? credentials, Identities identities)
    {
        switch (scheme)
        {
            case IpScheme:
                return true;
            case Digest when identities.Rules.HasDigest && credentials is not null:
                return AuthenticateDigest(credentials, identities);
            case X509Scheme:
                // The TLS handshake already verified the certificate, so there is no identity to add.
                return identities.HasScheme(X509Scheme);
            default:
                return false;
        }
    }

    /// <summary>Returns the user name that whoAmI reports, without the password hash.</summary>
    public static string UserOf(Identity identity) => identity.Scheme switch
    {
        IpScheme or X509Scheme or SaslScheme => identity.Id,
        Digest => UserPart(identity.Id),
        _ => "",
    };

    /// <summary>Hides the password hashes in an ACL, for a caller without the ADMIN permission.</summary>
    public static Acl[] Mask(Acl[] acl) => Array.ConvertAll(
        acl,
        static entry => entry.Scheme == Digest ? entry with { Id = UserPart(entry.Id ?? "") + ":x" } : entry);

    private static string UserPart(string id)
    {
        int colon = id.IndexOf(':', StringComparison.Ordinal);
        return colon < 0 ? id : id[..colon];
    }

    private static bool AuthenticateDigest(byte[] credentials, Identities identities)
    {
        string id = DigestIdentity.Create(credentials, identities.Rules.DigestAlgorithm);
        bool fits = !identities.Rules.IsSuperDigest(id) || identities.Add(new Identity(SuperScheme, ""));
        return fits && identities.Add(new Identity(Digest, id));
    }

    /// <summary>
    /// Whether an ACL entry matches one of the identities. For an ip entry, returns instead whether any ip entry of the ACL grants a wanted
    /// permission to the client's address.
    /// </summary>
    private static bool Names(Acl[] list, Acl entry, Permissions wanted, Identities identities)
    {
        if (entry.Scheme == IpScheme)
            return (identities.GrantedToAddress(list) & wanted) != Permissions.None;
        if (entry is not { Scheme: { } scheme, Id: { } id })
            return false;

        // As in Apache, the SASL user "super" matches every sasl entry.
        return identities.Contains(new Identity(scheme, id))
            || (scheme == SaslScheme && (id == identities.Rules.AnySaslUserId ? identities.HasScheme(SaslScheme) : identities.Contains(SaslSuper)));
    }

    private static bool Append(List<Acl> list, Acl entry, Identities identities)
    {
        switch (entry.Scheme)
        {
            case World when entry.Id == Anyone:
            case IpScheme when AddressRange.IsValid(entry.Id):
            case Digest when identities.Rules.HasDigest && IsDigestId(entry.Id):
            case X509Scheme when identities.Rules.HasX509 && DistinguishedNameText.IsValid(entry.Id):
            case SaslScheme when identities.Rules.HasSasl && IsSaslId(entry.Id):
                list.Add(entry);
                return true;
            case Auth:
                return AppendCallerIdentities(list, entry.Permissions, identities);
            default:
                return false;
        }
    }

    /// <summary>Expands <c>auth</c> to the caller's authenticated identities. An IP address does not authenticate a caller.</summary>
    private static bool AppendCallerIdentities(List<Acl> list, Permissions permissions, Identities identities)
    {
        bool any = false;
        for (int i = 0; i < identities.Count; i++)
        {
            if (identities[i].Scheme is not (Digest or X509Scheme or SaslScheme))
                continue;
            list.Add(new Acl(permissions, identities[i].Scheme, identities[i].Id));
            any = true;
        }

        return any;
    }

    /// <summary>Accepts any name without a realm. A name with a realm must be <c>user@realm</c> or <c>user/host@realm</c>.</summary>
    private static bool IsSaslId(string? id)
    {
        if (id is null)
            return false;

        int realm = id.IndexOf('@', StringComparison.Ordinal);
        return realm < 0 || (!id.AsSpan(realm + 1).ContainsAny('/', '@') && id.AsSpan(0, realm).Count('/') <= 1);
    }

    /// <summary>Whether the id has the form <c>user:hash</c>. As in Apache, trailing colons are ignored.</summary>
    private static bool IsDigestId(string? id)
    {
        if (id is null)
            return false;

        string trimmed = id.TrimEnd(':');
        return trimmed.Length > 0 && trimmed.Split(':').Length == 2;
    }
}
