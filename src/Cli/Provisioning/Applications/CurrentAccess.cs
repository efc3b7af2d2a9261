using System.Text.Json;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Cli.Applications;

/// <summary>Keeps a backup or an export from bringing back the access of its time. Public members take paths relative to the chroot.</summary>
/// <param name="roster">Null if the caller may not read it.</param>
/// <param name="administrators">The administrators' ACL entries.</param>
internal sealed class CurrentAccess(Invocation call, ConnectionContext settings, Roster? roster, IReadOnlyList<Acl> administrators)
{
    private readonly HashSet<ZnodePath> _adjusted = [];
    private readonly HashSet<ZnodePath> _closed = [];
    private readonly HashSet<ZnodePath> _unchecked = [];
    private readonly HashSet<string> _retired = new(roster?.Inactive ?? [], StringComparer.Ordinal);
    private readonly ILookup<ZnodePath, RegisteredApplication> _roots = (roster?.Applications ?? []).ToLookup(static application => application.Root);

    private List<DelegatedRoot> Delegated { get; init; } = [];

    /// <summary>Returns null if the ensemble has no registry of applications.</summary>
    public static async Task<CurrentAccess?> ReadAsync(Invocation call, CancellationToken cancellationToken)
    {
        ConnectionContext settings = await call.Connection.GetSettingsAsync(cancellationToken);
        CoordinationClient client = await call.Connection.ConnectWithoutChrootAsync(cancellationToken);
        try
        {
            Roster roster = await Roster.ReadAsync(client, cancellationToken);
            ZnodeAcl registry = await client.GetAclAsync(ApplicationRegistry.RegistryPath, cancellationToken);
            return new(call, settings, roster, [.. registry.Entries.Where(static entry => entry.Permissions == Permissions.All && !AclText.IsMasked(entry))])
            {
                Delegated = await DelegatedRoots.ReadAsync(client, cancellationToken),
            };
        }
        catch (ZnodeNotFoundException)
        {
            return null;
        }
        catch (Exception e) when (e is AccessDeniedException or InvalidDataException)
        {
            return new(call, settings, roster: null, []);
        }
    }

    /// <summary>Whether an existing znode keeps its ACL. Without the roster, any znode may belong to an application.</summary>
    public bool KeepsAcl(ZnodePath path)
    {
        ZnodePath server = OnServer(path);
        return roster is null || server.IsRoot || server.IsAtOrBelow(ApplicationRegistry.AppsPath) || OwnerOf(server) is not null;
    }

    /// <summary>Whether an existing znode keeps its value, which says who has access.</summary>
    public bool KeepsValue(ZnodePath path) => OnServer(path).IsAtOrBelow(ApplicationRegistry.RegistryPath) || OnServer(path) == DelegatedRoots.ListPath;

    /// <summary>Whether the znode is an application's record that names a removed identity.</summary>
    public bool IsRetiredRecord(ZnodePath path, ReadOnlySpan<byte> value)
    {
        if (!IsChildOf(ApplicationRegistry.RegistryPath, OnServer(path)))
            return false;

        try
        {
            return JsonSerializer.Deserialize(value, RosterJson.Default.RecordedIdentities)?.Identities?.Any(_retired.Contains) == true;
        }
        catch (JsonException)
        {
            return false;
        }
    }

    /// <summary>Returns a past ACL without the permissions that were removed since, and with today's grants on a root or a record.</summary>
    public IReadOnlyList<Acl> Adjust(ZnodePath path, IReadOnlyList<Acl> past)
    {
        if (roster is null)
        {
            if (past.Any(static entry => Identity.IsCertificate(Identity.Of(entry))))
                _unchecked.Add(path);
            return past;
        }

        ZnodePath server = OnServer(path);
        Acl[] grants = GrantsOn(roster, server);
        IEnumerable<Acl> limited = past.Select(entry => entry with { Permissions = entry.Permissions & LimitOf(roster, Identity.Of(entry), server) });

        // A root was open before it was adopted.
        Acl[] adjusted = grants is [] ? [.. limited] : AclEditor.Merge([.. limited.Where(static entry => !AclEditor.IsWorld(entry)), .. grants]);
        if (adjusted.SequenceEqual(past))
            return past;

        (adjusted.All(static entry => entry.Permissions == Permissions.None) ? _closed : _adjusted).Add(path);
        return AclEditor.WithoutEmptyEntries(adjusted);
    }

    public void Report()
    {
        if (_adjusted.Count > 0)
            call.Output.Note($"These ACLs are adjusted to today's applications and people: {Some(_adjusted)}.");
        if (_closed.Count > 0)
        {
            call.Output.Warning(
                $"Only the superuser can use these znodes, because their owners have lost access: {Some(_closed)}. "
                + "To give them to the application, run 'coordination app add NAME --reset-acls'.");
        }

        if (_unchecked.Count > 0)
        {
            call.Output.Warning(
                $"These znodes get their past ACLs, which may admit a person who has lost that access: {Some(_unchecked)}. "
                + "The tool cannot read the list of people, so check them with 'coordination acl'.");
        }
    }

    private static string Some(IEnumerable<ZnodePath> paths) => ZnodeOptions.Some([.. paths.Select(static path => path.Value)]);

    private static bool IsChildOf(ZnodePath parent, ZnodePath path) => !path.IsRoot && path.Parent == parent;

    private ZnodePath OnServer(ZnodePath path) => path.IsRoot ? call.ResolvePath(settings.ToServerPath(path)) : new(settings.ToServerPath(path));

    private RegisteredApplication? OwnerOf(ZnodePath server)
    {
        while (!server.IsRoot && !_roots.Contains(server))
            server = server.Parent;
        return _roots[server].FirstOrDefault();
    }

    private Acl[] GrantsOn(Roster today, ZnodePath server)
    {
        if (IsChildOf(ApplicationRegistry.RegistryPath, server))
            return [.. administrators, .. today.GrantRecord(server.Name)];
        if (Delegated.Find(root => root.HasCopyAt(server)) is { } copy && OwnerOf(server) is { } owner)
            return [.. administrators, .. today.GrantRoot(owner), .. copy.GrantEditors(today, server)];
        return _roots[server].FirstOrDefault() is { } application ? [.. administrators, .. today.GrantRoot(application)] : [];
    }

    private Permissions LimitOf(Roster today, string identity, ZnodePath server)
    {
        if (today.People.FirstOrDefault(each => each.Identity == identity) is { } person)
        {
            if (DelegatedRoot.Of(person, today) is { } edited && server.IsAtOrBelow(edited.Path))
                return SharedZnodes.ReadAndWrite;
            return person.MayUse(OwnerOf(server)?.Name) ? person.Grant(Permissions.All).Permissions : Permissions.None;
        }

        // An identity that was removed from one application may belong to another by now.
        bool hasLeft = OwnerOf(server) is { } owner
            ? today.Retired.Contains(identity, StringComparer.Ordinal) && !owner.Identities.Contains(identity, StringComparer.Ordinal)
            : _retired.Contains(identity);
        return hasLeft ? Permissions.None : Permissions.All;
    }
}
