using System.CommandLine;
using System.Security.Cryptography.X509Certificates;
using Coordination.Cli.Certificates;
using Coordination.Cli.Servers;
using Coordination.Server.Storage;

namespace Coordination.Cli.Authorities;

internal sealed class StartCommand : StepCommand
{
    private const string TrustStores = $"{TrustFile.Members} and {TrustFile.Clients}";

    private readonly Option<bool> _lost = ZnodeOptions.Flag("--lost", "The old keys are lost. Start from copies of the members' trust stores.");

    public StartCommand()
        : base(
            "start", "Step 1: create new authorities, and make the members trust them too.", "coordination authority start",
            "coordination authority start --lost --directory ensemble --server zk1:2281,zk2:2281,zk3:2281 --admin zk1:8443,zk2:8443,zk3:8443") =>
        Add(_lost);

    public override string Remarks => "The old authorities keep their access until 'authority finish'. Until then, you can repeat each step.";

    protected override async Task<Replacement> OpenAsync(Invocation call, EnsembleFolder folder, CancellationToken cancellationToken)
    {
        Replacement? replacement = Replacement.Find(folder);
        if (replacement is not null)
        {
            call.Output.Note(
                $"Continuing with the keys from {Formats.Time(replacement.StartedAt)}. If they have leaked too, delete "
                + $"{folder.ReplacementDirectory} and start again.");
        }

        if (call.Get(_lost))
            return Recover(folder, await call.Connection.GetSettingsAsync(cancellationToken));

        if (replacement is null && !PathAccess.FileExists(folder.ClientAuthorityFile))
        {
            throw CliException.Usage(
                $"{folder.ClientAuthorityFile} does not exist. Pass --directory with the folder that 'coordination init' wrote, --authority if "
                + "you moved its keys, or --lost if they are lost.");
        }

        TrustSurvey survey = await RequireAsync(
            call, static _ => [], $"{RepeatAdvice} If your certificate has expired, run 'cert renew admin'. If it was revoked, pass --lost.",
            cancellationToken);
        replacement ??= Create(folder, survey);
        replacement.WriteServerRoots(keepsOld: true);
        replacement.WriteTrustStores(survey, keepsOld: true, call.Output);
        return replacement;
    }

    protected override async Task RunAsync(Invocation call, Replacement replacement, CancellationToken cancellationToken)
    {
        await RequireAsync(call, replacement.MissingTrust, CopyAdvice(replacement, TrustStores), cancellationToken);
        string context = call.Get(_lost) ? $" --context {ShellWord.Quote(Path.Combine(replacement.Folder.Location, EnsembleFiles.Context))}" : "";
        call.Output.Result(
            new { Old = replacement.OldRoots.Select(static root => root.Subject), New = new[] { replacement.MemberRoot.Subject, replacement.ClientRoot.Subject } },
            $"Every member trusts the new authorities. They will replace {TrustFile.Describe(replacement.OldRoots)}.",
            $"Next, run: coordination authority issue{context}");
    }

    private static Replacement Create(EnsembleFolder folder, TrustSurvey survey)
    {
        X509Certificate2[] old = CurrentRoots(folder, survey);
        string name = CertificateFile.ReadAll(folder.MemberAuthorityFile)[0].Subject;

        // A cross-signed authority keeps its name, so clients can tell the two roots apart only by a certificate's key identifier.
        bool canCrossSign = survey.Members.SelectMany(static member => member.Ports).Select(static port => TrustFile.Parse(port.Certificate)[0])
            .Where(presented => CertificateAuthority.AnyHasIssued([.. old], presented))
            .All(presented => presented.Issuer == name && presented.Extensions.OfType<X509AuthorityKeyIdentifierExtension>().Any());
        using CertificateAuthority? predecessor = canCrossSign ? CertificateAuthority.Load(folder.MemberAuthorityFile) : null;
        return Replacement.Create(folder, old, predecessor);
    }

    /// <summary>Includes the roots of an abandoned replacement, whose keys may be in another copy of the folder.</summary>
    private static X509Certificate2[] CurrentRoots(EnsembleFolder folder, TrustSurvey survey)
    {
        X509Certificate2[] roots = [CertificateFile.ReadAll(folder.MemberAuthorityFile)[0], CertificateFile.ReadAll(folder.ClientAuthorityFile)[0]];
        return survey.Members.All(member => TrustFile.Has(member.RootsOf(PortTrust.Admin), roots[0]))
            ? [.. roots, .. survey.Members.SelectMany(static member => member.AllRoots()).Where(IsFromInit)]
            : throw CliException.Usage($"{folder.MemberAuthorityFile} is not the authority that the AdminServers trust. Nothing was changed.");
    }

    /// <summary>Rebuilds the administrator's files. No member answers before its host has the new trust stores.</summary>
    private static Replacement Recover(EnsembleFolder folder, ConnectionContext settings)
    {
        string[] StoresNamed(string name) => [.. folder.MemberNames.Select(member => Path.Combine(folder.Location, member, name))];
        (string[] members, string[] clients) = (StoresNamed(TrustFile.Members), StoresNamed(TrustFile.Clients));
        if (members.Length == 0 || !members.Concat(clients).All(PathAccess.FileExists))
            throw CliException.Usage($"Copy {TrustStores} from each member's host to {Path.Combine(folder.Location, "member-N")}, where N is its id.");
        if (settings.Server is null)
            throw CliException.Usage("Pass --server with the members' client addresses. They become part of each application's settings.");

        X509Certificate2[] old = [.. members.Concat(clients).SelectMany(TrustFile.Read).Where(IsFromInit)];
        if (old.Length == 0)
            throw CliException.Usage("These trust stores contain no authority from 'coordination init'. Nothing was changed.");

        Replacement replacement = Replacement.Find(folder) ?? Replacement.Create(folder, old, predecessor: null);
        Array.ForEach(members, file => TrustFile.Add(file, replacement.NewRootsFor(PortTrust.Admin)));
        Array.ForEach(clients, file => TrustFile.Add(file, replacement.NewRootsFor(PortTrust.Client)));

        // Clients need the opposite order: see Replacement.WriteServerRoots.
        TrustFile.Add(folder.RootFile, members.SelectMany(static file => TrustFile.Read(file).Reverse()));
        if (!File.Exists(folder.AdministratorFile))
            KeyFile.Replace(folder.AdministratorFile, CertificateFile.ReadText(replacement.AdministratorFile));

        // A repeated command may correct the addresses, so only a folder that still has its keys keeps its context.
        string context = Path.Combine(folder.Location, EnsembleFiles.Context);
        if (!File.Exists(context) || !folder.HasAuthority)
            ContextFile.Write(context, folder.AdminServers with { Tls = null, TlsCa = TrustFile.Servers, TlsCert = Path.GetFileName(folder.AdministratorFile) });
        return replacement;
    }

    private static bool IsFromInit(X509Certificate2 root) =>
        root.Subject.StartsWith($"CN={CertificateAuthority.MembersName} ", StringComparison.Ordinal)
        || root.Subject.StartsWith($"CN={CertificateAuthority.ClientsName} ", StringComparison.Ordinal);
}
