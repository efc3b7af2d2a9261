using Coordination.Cli.Applications;

namespace Coordination.Cli.Certificates;

internal enum HolderRole
{
    Administrator,
    Member,
    Application,
    ReadOnly,
    Full,
    Other,
    Backup,
    Config,
}

/// <summary>The holder of a series of certificates with one subject.</summary>
/// <param name="File">Where the tool keeps the newest certificate, or null if it keeps none.</param>
internal sealed record Holder(string Name, HolderRole Role, string Identity, string? File);

/// <summary>Finds the holders of certificates by name or by identity.</summary>
internal sealed class Holders(EnsembleFolder folder, Roster roster)
{
    public const string AdministratorName = "admin";

    public IReadOnlyList<Holder> All { get; } =
    [
        new(AdministratorName, HolderRole.Administrator, Identity.Administrator, folder.AdministratorFile),
        new("app", HolderRole.Application, Identity.InitialApplication, folder.InitialApplicationFile),
        .. from name in folder.MemberNames
           let file = folder.MemberFile(name)
           select new Holder(name, HolderRole.Member, CertificateFile.TryDescribe(file)?.Identity ?? Identity.OfName(name), file),
        .. from application in roster.Applications
           let identity = Roster.IssuedIdentityOf(application)
           where identity is not null
           select new Holder(application.Name, HolderRole.Application, identity, folder.ApplicationFile(application.Name)),
        .. from person in roster.People
           let file = person.IsIssued ? folder.PersonFile(person.Name) : null
           let role = person.ConfigRoot is not null ? HolderRole.Config : person.IsFull ? HolderRole.Full : HolderRole.ReadOnly
           select new Holder(person.Name, role, person.Identity, file),
        .. folder.BackupNames.Select(name => BackupAccess.HolderOf(folder, name)),
    ];

    public Holder Named(string name) => All.FirstOrDefault(holder => holder.Name == name)
        ?? BackupAccess.FindByName(folder, name) ?? Of(Identity.OfName(name));

    public Holder Of(string identity) => All.FirstOrDefault(holder => holder.Identity == identity)
        ?? BackupAccess.FindByIdentity(folder, identity)
        ?? new(Identity.SubjectOf(identity), Identity.IsMember(identity) ? HolderRole.Member : HolderRole.Other, identity, null);
}
