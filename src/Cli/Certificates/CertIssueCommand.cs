using System.CommandLine;
using Coordination.Cli.Applications;
using Coordination.Cli.Servers;
using Coordination.Cli.Znodes;

namespace Coordination.Cli.Certificates;

internal sealed class CertIssueCommand : CliCommand
{
    private readonly Argument<string> _name = new("name") { Description = "A person's name, or member-N for a member." };
    private readonly Option<bool> _readOnly = ZnodeOptions.Flag("--read-only", "The person may read all applications, including their secrets.");
    private readonly Option<bool> _full = ZnodeOptions.Flag("--full", "The person may also change all applications' data.");
    private readonly Option<string[]> _hosts = new("--host") { Description = "A member's host name or address. You can repeat it.", HelpName = "host" };
    private readonly Option<string[]> _keepAccess = SharedZnodes.KeepAccessOption();
    private readonly Option<bool> _skipUnreachable = ServerFeature.SkipUnreachableOption();
    private readonly FolderOptions _folder = new();

    public CertIssueCommand()
        : base(
            "issue", "Issue a certificate for a person or a member.",
            "coordination cert issue ann --read-only", "coordination cert issue member-4 --host zk4.example")
    {
        AddAll([_name, _readOnly, _full, _hosts, _keepAccess, _skipUnreachable, .. _folder.All]);
        AddYesOption();
    }

    public override string Remarks => "An application gets its certificate from 'coordination app add'.";

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        ZnodeOptions.RejectCombination(call, _readOnly, _full, _hosts);
        string name = call.Get(_name);
        EnsembleFolder folder = await _folder.OpenAsync(call, cancellationToken);
        if (call.Get(_readOnly) || call.Get(_full))
        {
            await IssueForPersonAsync(call, folder, name, cancellationToken);
            return ExitCodes.Success;
        }

        string[] hosts = [.. (call.Get(_hosts) ?? []).SelectMany(EnsemblePlan.ParseHostList).SelectMany(EnsemblePlan.NamesOf)];
        if (hosts.Length == 0 || !HolderName.IsMember(name))
        {
            throw CliException.Usage(
                "For a person, pass --read-only or --full. For a member, pass a name such as member-4, and --host. For a new application, "
                + "run 'coordination app add'. To replace a certificate, run 'coordination cert renew'.");
        }

        string file = folder.MemberFile(name);
        using CertificateAuthority authority = folder.OpenMemberAuthority();
        if (CertificateFile.TryDescribe(file)?.Identity == Identity.OfName(name))
            await call.ConfirmAsync($"{name} already has a certificate. Replace it with one for only {string.Join(", ", hosts)}?", cancellationToken);
        KnownCertificate certificate = CertificateIssuer.ReplaceUnrecorded(file, authority.Issue($"CN={name}", hosts));
        Report(call, certificate, file, context: null, "Copy it into the member's configuration directory.");
        return ExitCodes.Success;
    }

    private async Task IssueForPersonAsync(Invocation call, EnsembleFolder folder, string name, CancellationToken cancellationToken)
    {
        HolderName.RequireValid(name);
        await ServerFeature.InheritedAcls.RequireAsync(call, _skipUnreachable, cancellationToken);
        await using Administration admin = await Administration.BeginAsync(call, cancellationToken);
        Person? known = admin.Roster.FindPerson(name);
        var person = new Person(name, known?.Identity ?? admin.Roster.NewIdentity(name), call.Get(_full));
        string[] keepingAccess = Identity.Parse(call, call.Get(_keepAccess));
        var shared = new SharedZnodes(admin, keepingAccess);
        if (known is null)
        {
            admin.Roster.RequireUnused(name, [person.Identity]);
            admin.RequireOrdinary(person.Identity);
            IEnumerable<string> clients = (await shared.ReadRootAclAsync(cancellationToken)).Select(Identity.Of).Concat(keepingAccess);
            if (clients.Contains(person.Identity, StringComparer.Ordinal))
                throw new CliException(ExitCodes.Conflict, $"{person.Identity} already identifies a client in the ACL of /. Choose another name.");
        }

        var files = new ClientFiles(folder, folder.PersonFile(name));
        await files.PrepareAsync(application: null);
        using CertificateAuthority authority = await folder.OpenClientAuthorityAsync(cancellationToken);
        List<string> consequences = await shared.PlanAsync(cancellationToken);
        string access = person.IsFull ? "full" : "read-only";
        if (known is not null && known != person)
            consequences.Add($"'{name}' already exists. All certificates with this name get {access} access.");
        await call.ConfirmConsequencesAsync(consequences, $"Give '{name}' {access} access?", cancellationToken);

        await shared.ApplyAsync(cancellationToken);
        await new PersonAccess(admin, person).GrantAsync(cancellationToken);
        files.Write();
        KnownCertificate certificate = await CertificateIssuer.EnsureAsync(admin, authority, person.Identity, files.Certificate, cancellationToken);
        Report(call, certificate, files.Certificate, files.Context,
            $"It gives {access} access. Hand over its folder, to use with --context context.json.");
    }

    private void Report(Invocation call, KnownCertificate certificate, string file, string? context, string advice) => call.Output.Result(
        new { Name = call.Get(_name), certificate.Identity, certificate.Key, Expires = Formats.Time(certificate.Expires), File = file, Context = context },
        $"The certificate in {file} is valid until {Formats.Date(certificate.Expires)}.", advice);
}
