using Coordination.Cli.Certificates;
using Coordination.Cli.Znodes;
using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Cli.Applications;

/// <summary>Grants and removes a person's access. The ACLs never allow more than the roster says, even after an interruption.</summary>
internal sealed class PersonAccess(Administration admin, Person person)
{
    private IEnumerable<Person> Others => admin.Roster.People.Where(other => other.Name != person.Name);

    public async Task GrantAsync(CancellationToken cancellationToken)
    {
        if (admin.Roster.FindPerson(person.Name) is { IsFull: true } && !person.IsFull)
            await admin.Acls.RestrictAsync(ZnodePath.Root, [person.Identity], Permissions.Read, cancellationToken);
        await admin.SaveAsync(admin.Roster with { People = [.. Others, person] }, cancellationToken);

        await GrantOnAsync([ZnodePath.Root], SharedZnodes.ReadAndWrite);
        await GrantOnAsync(admin.Roster.Applications.Select(static application => application.Root), Permissions.All);
        await GrantOnAsync([ApplicationRegistry.AppsPath, CertificateLedger.IssuedPath, CertificateLedger.RevokedPath], Permissions.Read);
        foreach (ZnodePath records in (ZnodePath[])[ApplicationRegistry.RegistryPath, QuotaStore.Root])
            await GrantOnAsync((await admin.Acls.ReadTreeAsync(records, cancellationToken)).Select(static znode => znode.Path), Permissions.Read);

        // The data that removed applications have left must stay visible too.
        IReadOnlyList<string> names = (await admin.Client.GetChildrenAsync(ApplicationRegistry.AppsPath, cancellationToken)).Names;
        await GrantOnAsync(names.Where(static name => name[0] != ':').Select(ApplicationRegistry.AppsPath.Child), Permissions.All);

        async Task GrantOnAsync(IEnumerable<ZnodePath> paths, Permissions ifFull)
        {
            foreach (ZnodePath path in paths)
                await admin.Acls.GrantAsync(path, [Identity.Grant(person.Identity, person.IsFull ? ifFull : Permissions.Read)], cancellationToken);
        }
    }

    public async Task RemoveAsync(CancellationToken cancellationToken)
    {
        await admin.Acls.RestrictAsync(ZnodePath.Root, [person.Identity], Permissions.None, cancellationToken);
        await admin.SaveAsync(admin.Roster with { People = [.. Others], Retired = [.. admin.Roster.Retired, person.Identity] }, cancellationToken);
    }
}
