using System.Text.Json.Serialization;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Recipes.Doctor;

namespace Coordination.Cli.Applications;

/// <summary>A configuration root that its editors, the people with the role <c>--config</c>, may change.</summary>
/// <param name="Chroot">The root of the application.</param>
/// <param name="Root">The configuration root, as the application names it.</param>
/// <param name="RootCopy">The last <see cref="CopiedAcl"/> of the root, or null if its ACL is the choice of an operator.</param>
/// <param name="ReportsCopy">The same for the reports.</param>
internal sealed record DelegatedRoot(string Chroot, string Root, AclCopy? RootCopy = null, AclCopy? ReportsCopy = null)
{
    [JsonIgnore]
    public ZnodePath Path => ApplicationMap.Join(Chroot, Root);

    /// <summary>The parent of the instances' reports.</summary>
    [JsonIgnore]
    public ZnodePath Reports => ApplicationMap.Join(Chroot, RolloutPaths.Of(RolloutPaths.Status, Root));

    public bool HasCopyAt(ZnodePath znode) => (znode == Path && RootCopy is not null) || (znode == Reports && ReportsCopy is not null);

    /// <returns>Null if the person has another role, or the application no longer exists.</returns>
    public static DelegatedRoot? Of(Person person, Roster roster) =>
        person is { ConfigRoot: { } root, Application: { } name } && roster.FindApplication(name) is { } application ? new(application.Root.Value, root) : null;

    /// <summary>Returns the editors' ACL entries. They lack the admin permission, so an editor cannot change the root's ACL.</summary>
    public Acl[] GrantEditors(Roster roster, ZnodePath znode) =>
    [
        .. from person in roster.People
           where Of(person, roster)?.Path == Path
           select person.Grant(znode == Reports ? Permissions.Read : SharedZnodes.ReadAndWrite),
    ];
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(List<DelegatedRoot>))]
internal sealed partial class DelegationJson : JsonSerializerContext;
