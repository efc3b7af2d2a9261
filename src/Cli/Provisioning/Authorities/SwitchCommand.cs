using System.CommandLine;
using System.Security.Cryptography.X509Certificates;
using Coordination.Cli.Applications;
using Coordination.Cli.Certificates;

namespace Coordination.Cli.Authorities;

internal sealed class SwitchCommand : StepCommand
{
    private readonly Option<bool> _force = ZnodeOptions.Flag("--force", "Continue although clients still use an old authority.");

    public SwitchCommand()
        : base("switch", "Step 3: give the members new certificates, once the clients have theirs.", "coordination authority switch --wait 5m")
    {
        Add(_force);
        AddYesOption();
    }

    public override string Remarks => "Open connections stay. The step says whether a client with the old ca.pem can still connect.";

    protected override async Task RunAsync(Invocation call, Replacement replacement, CancellationToken cancellationToken)
    {
        EnsembleFolder folder = replacement.Folder;
        TrustSurvey survey = await RequireNewClientsAsync(call, replacement, call.Get(_force), cancellationToken);
        (string File, X509Certificate2 Presented)[] pending =
        [
            .. from member in survey.Members
               let presented = member.Ports.Select(static port => TrustFile.Parse(port.Certificate)[0]).FirstOrDefault(replacement.IsOld)
               where presented is not null && !replacement.IsNew(folder.MemberFile(folder.SourceOf(member.Name)))
               select (folder.MemberFile(folder.SourceOf(member.Name)), presented),
        ];
        if (pending.Length > 0)
        {
            await WarnAboutRootsAsync(call, replacement, survey, cancellationToken);
            await ConfirmUncheckedAsync(call, replacement, survey, cancellationToken);
        }

        using CertificateAuthority authority = folder.OpenMemberAuthority();
        foreach ((string file, X509Certificate2 presented) in pending)
            KeyFile.Replace(file, authority.Reissue(presented));
        await RequireAsync(call, replacement.OldMembers, CopyAdvice(replacement, "member.pem"), cancellationToken);

        // Files that this run did not write can be checked only once the members have loaded them.
        if (pending.Length == 0)
            await WarnAboutRootsAsync(call, replacement, survey, cancellationToken);
        call.Output.Result(
            new { Members = survey.Members.Select(static member => member.Name) },
            "Every member presents its new certificate.", "Next, run: coordination authority finish");
    }

    /// <summary>Names the clients whose connections do not show whether they have their new files.</summary>
    private static Task ConfirmUncheckedAsync(Invocation call, Replacement replacement, TrustSurvey survey, CancellationToken cancellationToken)
    {
        HashSet<string> connected = new(survey.Clients.Select(static group => Identity.OfSubject(group.Subject)), StringComparer.Ordinal);
        string[] absent =
        [
            .. from file in replacement.NewClientFiles
               where !connected.Contains(CertificateFile.TryDescribe(file)!.Identity)
               select Path.GetFileNameWithoutExtension(file),
        ];
        if (absent.Length > 0)
            call.Output.Warning($"Not connected, so not checked: {string.Join(", ", absent)}. Each needs its new folder before it connects again.");
        if (replacement.OldRootWorksUntil is not null)
            return Task.CompletedTask;

        X509Certificate2[] own = [.. replacement.OldRoots, replacement.MemberRoot, replacement.ClientRoot];
        IEnumerable<string> outside = TrustSurvey.Describe(survey.Clients.Where(group => !TrustFile.HasKey(own, group.Authority)));
        return call.ConfirmConsequencesAsync(
            [.. outside.Select(static client => $"{client} has its certificate from another authority, so the tool cannot tell which roots it trusts.")],
            $"Do these clients have the new {TrustFile.Servers}?", cancellationToken);
    }
}
