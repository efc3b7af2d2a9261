using System.Net;
using Coordination.Protocol;

namespace Coordination.Server.Operations;

/// <summary>One identity of a connection: a scheme such as <c>digest</c>, and an id in that scheme's format.</summary>
internal readonly record struct Identity(string Scheme, string Id);

/// <summary>The identities of a connection, including its IP address, and the access rules that apply to them.</summary>
internal sealed class Identities
{
    /// <summary>The limit on the total length of a connection's ids, which stay in memory until it closes.</summary>
    private const int MaxCharacters = 64 << 10;

    /// <summary>The maximum size of the identities when forwarded to a leader: three bytes per character, plus framing.</summary>
    public const int MaxBytes = 4 * MaxCharacters;

    /// <summary>Above this number of identities, lookups use a hash set, because each read may look up every entry of a long ACL.</summary>
    private const int FewEnoughToCompare = 8;

    private const int BytesPerIdentity = 100;
    private const int OrdinaryBytes = 4 << 10;

    private Identity[] _list;
    private HashSet<Identity>? _set;
    private byte[]? _address;
    private Acl[]? _askedList;
    private Permissions _granted;
    private Acl[]? _readableList;

    /// <summary>Creates the identities of a new connection.</summary>
    /// <param name="certificateSubject">The verified client certificate's subject in RFC 2253 format, or null.</param>
    public Identities(AccessRules rules, IPAddress address, string? certificateSubject = null)
    {
        Rules = rules;
        Identity first = new(AccessControl.IpScheme, AddressRange.TextOf(address));
        _list = [first];
        UpdateAccess(first);
        if (certificateSubject is null)
            return;

        if (certificateSubject == rules.SuperSubject)
            Add(new Identity(AccessControl.SuperScheme, certificateSubject));
        Add(new Identity(AccessControl.X509Scheme, certificateSubject));
    }

    private Identities(AccessRules rules, Identity[] list)
    {
        Rules = rules;
        _list = list;
        if (list.Length > FewEnoughToCompare)
            _set = [.. list];
        foreach (Identity identity in list)
            UpdateAccess(identity);
    }

    public AccessRules Rules { get; }

    public int Count => _list.Length;

    /// <summary>One user name for the log, or null. A client can claim any digest name, so a verified one comes first.</summary>
    public string? MainUser => _list.Where(static identity => identity.Scheme != AccessControl.IpScheme)
        .OrderBy(static identity => identity.Scheme is not (AccessControl.X509Scheme or AccessControl.SaslScheme))
        .Select(AccessControl.UserOf).FirstOrDefault(static user => user.Length > 0);

    /// <summary>The memory that the added identities need beyond what every connection may use.</summary>
    public int ExcessBytes { get; private set; }

    /// <summary>Whether the connection bypasses all ACLs.</summary>
    public bool BypassesAcls { get; private set; }

    /// <summary>Whether the connection meets <see cref="AccessRules.RequiredSchemes"/>. Until it does, it may only authenticate.</summary>
    public bool IsAdmitted { get; private set; }

    /// <summary>The identities, in the order in which they were added.</summary>
    public Identity this[int index] => _list[index];

    /// <summary>Creates the identities of a client that authenticated with another server.</summary>
    /// <param name="proved">The identities that the other server reported, or null for the server's own requests.</param>
    public static Identities Forwarded(AccessRules rules, IReadOnlyList<AuthId>? proved)
    {
        var list = new Identity[proved?.Count ?? 0];
        for (int i = 0; i < list.Length; i++)
            list[i] = new Identity(proved![i].Scheme ?? "", proved[i].Id ?? "");
        return new Identities(rules, list);
    }

    public AuthId[] ToAuthIds() => Array.ConvertAll(_list, static identity => new AuthId(identity.Scheme, identity.Id));

    public bool HasScheme(string scheme)
    {
        // Use a loop instead of a lambda, which would allocate a closure for every ACL check.
        foreach (Identity identity in _list)
        {
            if (identity.Scheme == scheme)
                return true;
        }

        return false;
    }

    public bool Contains(Identity wanted) => _set?.Contains(wanted) ?? Array.IndexOf(_list, wanted) >= 0;

    /// <summary>
    /// Returns the permissions that an ACL's ip entries grant to this connection's address. The result for the last ACL is cached to avoid
    /// parsing its entries for every request. That is safe because each ACL is stored once, and neither it nor the address changes.
    /// </summary>
    public Permissions GrantedToAddress(Acl[] list)
    {
        if (ReferenceEquals(list, _askedList))
            return _granted;

        // The ip identity may not be the first in the list, because Apache servers forward identities in hash table order.
        _address ??= Array.Find(_list, static identity => identity.Scheme == AccessControl.IpScheme) is { Id: { } address }
            ? AddressRange.BytesOf(address)
            : [];
        _granted = Permissions.None;
        foreach (Acl entry in list)
        {
            if (entry.Scheme == AccessControl.IpScheme && AddressRange.Contains(entry.Id, _address))
                _granted |= entry.Permissions;
        }

        _askedList = list;
        return _granted;
    }

    /// <summary>
    /// Whether an ACL grants READ. The last ACL that did is cached, because one inherited ACL usually governs all of a client's reads. That
    /// is safe because a stored ACL never changes, and a connection never loses an identity.
    /// </summary>
    public bool MayRead(Acl[] list)
    {
        if (ReferenceEquals(list, _readableList))
            return true;
        if (!AccessControl.Allows(list, Permissions.Read, this))
            return false;

        _readableList = list;
        return true;
    }

    /// <summary>Adds an identity, unless the connection already has it.</summary>
    /// <returns>False if the identities would exceed their size limit.</returns>
    public bool Add(Identity added)
    {
        int size = added.Id.Length;
        foreach (Identity identity in _list)
        {
            if (identity == added)
                return true;
            size += identity.Id.Length;
        }

        if (size > MaxCharacters)
            return false;

        Array.Resize(ref _list, _list.Length + 1);
        _list[^1] = added;
        ExcessBytes = Math.Max(0, (size * sizeof(char)) + (_list.Length * BytesPerIdentity) - OrdinaryBytes);
        if (_set is not null)
            _set.Add(added);
        else if (_list.Length > FewEnoughToCompare)
            _set = [.. _list];
        UpdateAccess(added);
        return true;
    }

    private void UpdateAccess(Identity added)
    {
        BypassesAcls |= Rules.SkipsLists || added.Scheme == AccessControl.SuperScheme;
        IsAdmitted |= Rules.RequiredSchemes.Count == 0 || Rules.RequiredSchemes.Contains(added.Scheme);
    }
}
