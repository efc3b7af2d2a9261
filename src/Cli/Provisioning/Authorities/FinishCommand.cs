using System.CommandLine;
using Coordination.Cli.Applications;
using Coordination.Cli.Certificates;

namespace Coordination.Cli.Authorities;

internal sealed class FinishCommand : StepCommand
{
    private readonly Option<bool> _force = ZnodeOptions.Flag("--force", "Disconnect the clients that still use an old authority.");

    public FinishCommand()
        : base("finish", "Step 4: end the access of the old authorities, also on open connections.", "coordination authority finish") => Add(_force);

    public override string Remarks => "It transfers leadership once, to renew the links between members. Clients stay connected.";

    protected override async Task RunAsync(Invocation call, Replacement replacement, CancellationToken cancellationToken)
    {
        replacement.RequireCompletable();
        await RequireAsync(call, replacement.OldMembers, "Every member must run, and 'coordination authority switch' must be complete.", cancellationToken);
        TrustSurvey survey = await RequireNewClientsAsync(call, replacement, call.Get(_force), cancellationToken);
        replacement.WriteTrustStores(survey, keepsOld: false, call.Output);
        await RequireAsync(call, replacement.OldTrust, CopyAdvice(replacement, $"{TrustFile.Members} and {TrustFile.Clients}"), cancellationToken);
        survey = await CloseOldConnectionsAsync(call, replacement, cancellationToken);

        // Without this, 'cert list' would show the old certificates as valid.
        await using (Administration admin = await Administration.BeginAsync(call, cancellationToken))
        {
            List<KnownCertificate> ledger = await CertificateLedger.ReadAsync(admin.Client, cancellationToken);
            await CertificateLedger.RevokeAsync(admin, replacement.OldCertificates.FindUndone(ledger), cancellationToken);
        }

        bool oldRootWorks = await WarnAboutRootsAsync(call, replacement, survey, cancellationToken);
        replacement.WriteServerRoots(keepsOld: false);
        replacement.Complete();
        var retired = new RetiredRoots(replacement.Folder);
        foreach (string name in replacement.Folder.MemberNames)
            retired.WarnAbout(name, call.Output);
        IEnumerable<string> others = survey.Members.SelectMany(static member => member.SuperuserRoots())
            .Where(root => !TrustFile.Has(replacement.NewRootsFor(PortTrust.Client), root)).Select(static root => root.Subject);
        foreach (string subject in others.Distinct(StringComparer.Ordinal))
            call.Output.Warning($"{subject} was not replaced, and can issue a superuser. To prevent that, use coordination.superUserTrustStore.");
        IEnumerable<ConnectionGroup> atRisk = oldRootWorks ? [] : survey.Clients;
        foreach (string client in TrustSurvey.Describe(atRisk.Where(group => TrustFile.HasKey(replacement.OldRoots, group.OwnAuthority))))
            call.Output.Note($"{client} has not reconnected since the switch. It can reconnect only if it has the new {TrustFile.Servers}.");
        call.Output.Result(
            new { Removed = replacement.OldRoots.Select(static root => root.Subject) },
            "No member trusts the old authorities, and their connections are closed.",
            $"Deploy each client's {TrustFile.Servers} once more. Until then, the client would accept a server with an old certificate.");
    }

    /// <summary>Handles one member at a time and the leader last, so that the leader keeps its quorum even if old links remain.</summary>
    private async Task<TrustSurvey> CloseOldConnectionsAsync(Invocation call, Replacement replacement, CancellationToken cancellationToken)
    {
        const string Advice = $"Connections of the old authorities may still be open. {RepeatAdvice}";
        TrustSurvey survey = await RequireAsync(call, Unsettled, Advice, cancellationToken);
        if (survey.Members.Any(static one => one.HasUntrusted) && survey.Members.Any(static one => one.Mode == "follower"))
        {
            await RenewLinksAsync(call, survey, cancellationToken);
            survey = await RequireAsync(call, Unsettled, Advice, cancellationToken);
        }

        while (survey.Members.Where(static one => one.HasUntrusted).MinBy(static one => one.Mode == "leader") is { } member)
        {
            await TrustSurvey.PostAsync(call.Connection, member, "close_untrusted", cancellationToken);
            survey = await RequireAsync(call, now => Unsettled(now).Concat(StillOpen(member, now)), Advice, cancellationToken);
        }

        return survey;

        IEnumerable<string> Unsettled(TrustSurvey now) => ReplacementChecks.NotServing(now).Concat(replacement.OldTrust(now));
    }

    /// <summary>
    /// The links to the leader date from the old certificates too. Closing one would fail the writes in flight on that follower, but a
    /// leadership transfer replaces them all and resends those writes.
    /// </summary>
    private async Task RenewLinksAsync(Invocation call, TrustSurvey survey, CancellationToken cancellationToken)
    {
        try
        {
            await TrustSurvey.PostAsync(call.Connection, survey.Members.MaxBy(static one => one.Mode == "leader")!, "transfer_leadership", cancellationToken);
        }
        catch (CliException e)
        {
            string problem = $"Cannot transfer leadership to renew the links between members. {e.Message}";
            if (!call.Get(_force))
                throw new CliException(ExitCodes.CheckFailed, $"{problem} Run the command again, or pass --force to close the links instead.", e);
            call.Output.Warning($"{problem} Closing the links instead, which can fail the writes in flight.");
        }
    }

    private static IEnumerable<string> StillOpen(MemberTrust member, TrustSurvey survey) =>
        from now in survey.Members
        where now.ServerId == member.ServerId && now.HasUntrusted
        select $"{member.Name} still has connections of an old authority.";
}
