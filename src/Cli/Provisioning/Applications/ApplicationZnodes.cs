using System.Text;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Cli.Applications;

/// <summary>The root, the record and the services of one application.</summary>
internal sealed class ApplicationZnodes(Administration admin, RegisteredApplication application)
{
    public RegisteredApplication Application => application;

    /// <summary>The identities of other clients that may use the root.</summary>
    public IReadOnlyList<string> Guests { get; init; } = [];

    /// <summary>The identities that the command adds, or repeats.</summary>
    public IReadOnlyList<string> NamedIdentities { get; init; } = [];

    public IReadOnlyList<Acl> RootAcl => AclEditor.Merge(
    [
        .. admin.Own, .. admin.Roster.GrantRoot(application), .. Guests.Select(static guest => Identity.Grant(guest, Permissions.All)),
    ]);

    private IReadOnlyList<Acl> ServiceAcl => AclEditor.Merge([.. admin.Own, .. Acl.ReadOnly, .. Grant(SharedZnodes.ReadAndWrite)]);

    private ZnodePath Record => ApplicationRegistry.RegistryPath / application.Name;

    private IEnumerable<ZnodePath> Services => application.Services.Select(ApplicationRegistry.ServicesPath.Child);

    /// <summary>Throws if the application would share its name, an identity, a znode or a service with another.</summary>
    public void RequireSeparate()
    {
        RegisteredApplication[] others = [.. admin.Roster.Applications.Where(other => other.Name != application.Name)];
        (admin.Roster with { Applications = others }).RequireUnused(application.Name, application.Identities);
        foreach (string identity in application.Identities)
            admin.RequireOrdinary(identity);

        ZnodePath root = application.Root;
        bool isReserved = root.IsAtOrBelow(SharedZnodes.SystemPath) || root.Value.Contains("/:", StringComparison.Ordinal);
        if (isReserved || ApplicationRegistry.AppsPath.IsAtOrBelow(root))
            throw CliException.Usage($"{root} is shared by the whole ensemble, so it cannot be the root of an application.");

        foreach (RegisteredApplication other in others)
        {
            if (root.IsAtOrBelow(other.Root) || other.Root.IsAtOrBelow(root))
                throw new CliException(ExitCodes.Conflict, $"{root} overlaps {other.Root}, the root of the application '{other.Name}'.");
            if (other.Services.Intersect(application.Services, StringComparer.OrdinalIgnoreCase).FirstOrDefault() is { } service)
            {
                throw new CliException(
                    ExitCodes.Conflict,
                    $"The service '{service}' belongs to the application '{other.Name}'. All applications of an ensemble share service names, "
                    + $"so their calls to it reach '{other.Name}'. Use one ensemble for each environment, such as staging and production.");
            }
        }
    }

    /// <summary>Returns an adoption for each service that the application's record does not list yet.</summary>
    public ServiceAdoption[] NewServices() =>
    [
        .. application.Services.Except(admin.Roster.FindApplication(application.Name)?.Services ?? [], StringComparer.Ordinal)
            .Select(name => new ServiceAdoption(admin, ApplicationRegistry.ServicesPath / name, ServiceAcl)),
    ];

    /// <summary>Writes the record first, so that a repeated command recognizes what an interrupted one created.</summary>
    public async Task WriteAsync(CancellationToken cancellationToken)
    {
        byte[] data = Encoding.UTF8.GetBytes(JsonText.Format(new { application.Root, application.Identities, application.Services }));
        IReadOnlyList<Acl> readers = [.. admin.Own, .. admin.Roster.GrantRecord(application.Name), .. Grant(Permissions.Read)];
        if (admin.Roster.FindApplication(application.Name) is null)
        {
            await Administration.CommitAsync(admin.Client.BeginTransaction().Create(Record, data, new() { Acl = readers }), cancellationToken);
        }
        else
        {
            // The ACL comes first here, so that an identity that the server rejects is not recorded.
            await admin.Acls.ProtectAsync(Record, readers, cancellationToken);
            await admin.Client.SetAsync(Record, data, cancellationToken: cancellationToken);
        }

        await admin.Acls.ProtectAsync(application.Root, RootAcl, cancellationToken);
        foreach (ZnodePath service in Services)
            await admin.Acls.ProtectAsync(service, ServiceAcl, cancellationToken);
        await DelegatedRoots.UpdateAsync(admin, cancellationToken);
    }

    /// <summary>Deletes the record last, so that an interrupted removal can be repeated.</summary>
    public async Task RemoveAsync(bool deletesData, CancellationToken cancellationToken)
    {
        await RetireAsync(application.Identities, cancellationToken);
        foreach (ZnodePath service in Services)
            await admin.Client.DeleteRecursiveAsync(service, includeEphemeral: true, cancellationToken);

        if (deletesData)
        {
            await admin.Client.DeleteRecursiveAsync(application.Root, includeEphemeral: true, cancellationToken);
            var quotas = new QuotaStore(admin.Client);
            foreach (StoredQuota quota in (await quotas.ReadAsync(cancellationToken)).Where(quota => quota.Path.IsAtOrBelow(application.Root)))
                await quotas.DeleteAsync(quota, cancellationToken);
        }

        await admin.Client.DeleteAsync(Record, cancellationToken: cancellationToken);
    }

    /// <summary>Ends the access of identities to the application.</summary>
    public async Task RetireAsync(IReadOnlyList<string> identities, CancellationToken cancellationToken)
    {
        await admin.SaveAsync(admin.Roster.Retire(identities), cancellationToken);
        foreach (ZnodePath path in Services.Prepend(application.Root).Append(Record))
            await admin.Acls.RestrictAsync(path, identities, Permissions.None, cancellationToken);
    }

    private IEnumerable<Acl> Grant(Permissions permissions) => application.Identities.Select(identity => Identity.Grant(identity, permissions));
}
