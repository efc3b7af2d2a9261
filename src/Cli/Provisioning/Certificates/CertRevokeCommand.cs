using System.CommandLine;
using System.Security.Cryptography.X509Certificates;
using Coordination.Cli.Applications;
using Coordination.Client;

namespace Coordination.Cli.Certificates;

internal sealed class CertRevokeCommand : CliCommand
{
    private static readonly TimeSpan LongestWait = TimeSpan.FromMinutes(2);

    private readonly Argument<string?> _name = new("name") { Description = "An application, a person, admin or app.", Arity = ArgumentArity.ZeroOrOne };
    private readonly Option<string> _file = new("--file") { Description = "The certificate in this file, from any authority.", HelpName = "file" };
    private readonly Option<bool> _previous = ZnodeOptions.Flag("--previous", "Keep the newest certificate, and revoke the earlier ones.");
    private readonly Option<TimeSpan?> _grace =
        Formats.DurationOption("--grace", "A fixed time to wait first. Without it, --previous --yes waits up to 2m for running instances.");

    private readonly Option<bool> _force = ZnodeOptions.Flag("--force", "Revoke even an application's newest certificate, which stops it.");
    private readonly Option<bool> _again = ZnodeOptions.Flag("--again", "Repeat the revocations that restoring a backup has undone.");
    private readonly Option<bool> _skipUnreachable = ServerFeature.SkipUnreachableOption();
    private readonly FolderOptions _folder = new();

    public CertRevokeCommand()
        : base(
            "revoke", "End the access of certificates, also on open connections.",
            "coordination cert revoke orders --previous", "coordination cert revoke ann", "coordination cert revoke --file reports.pem")
    {
        AddAll(_name, _file, _previous, _grace, _force, _again, _skipUnreachable, _folder.Directory);
        AddYesOption();
    }

    public override string Remarks => "A name covers the certificates that 'cert list' shows. Without --previous, a person is also removed.";

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        (string? name, bool keepsNewest) = (call.Get(_name), call.Get(_previous));
        string? file = call.Get(_file) is { } path ? call.ResolveFile(path) : null;
        bool[] selectors = [name is not null, file is not null, call.Get(_again)];
        if (selectors.Count(static isGiven => isGiven) != 1)
            throw CliException.Usage("Pass either a name, --file or --again.");
        if (call.Get(_grace) is { TotalHours: > 1 })
            throw CliException.Usage("--grace can be at most 1h.");

        using X509Certificate2? inFile = file is null ? null : CertificateFile.Read(file);
        EnsembleFolder folder = await _folder.OpenAsync(call, cancellationToken);
        await ServerFeature.Revocation.RequireAsync(call, _skipUnreachable, cancellationToken);
        if (call.Get(_again))
            return await RepeatAsync(call, folder, cancellationToken);

        // The question and the wait must not hold the administration lock, because that would delay an urgent revocation.
        (Holder holder, List<KnownCertificate> chosen, bool hasNone) = await ChooseAsync(call, folder, file, inFile, cancellationToken);
        string what = $"{Formats.Count(chosen.Count, "certificate")} of '{holder.Name}'";
        string result = $"These certificates of '{holder.Name}' were already revoked.";
        if (chosen.Count > 0)
        {
            // The record of a key can describe another certificate than the given one.
            var instances = new RunningInstances(
                inFile is null || keepsNewest ? chosen : [KnownCertificate.Of(inFile)], await ServerFeature.ReadStatusAsync(call, cancellationToken));
            Array.ForEach(instances.Describe(), call.Output.Warning);
            await call.ConfirmAsync($"Revoke {what}, and disconnect every client that still uses one?", cancellationToken);
            await WaitForApplicationsAsync(call, holder, instances, cancellationToken);
            result = $"Revoked {what}.";
        }
        else if (hasNone)
        {
            await call.ConfirmAsync($"End the access of '{name}'?", cancellationToken);
            result = $"Removed '{name}' from all ACLs. To also reject the certificate's connections, revoke it with --file.";
        }

        await using Administration admin = await Administration.BeginAsync(call, cancellationToken);
        if (chosen.Count > 0)
        {
            await CertificateLedger.RevokeAsync(admin, chosen, cancellationToken);
            folder.Revocations.Save(chosen, call.Output);
        }

        if (Leaving(call, admin.Roster) is { } person)
            await new PersonAccess(admin, person).RemoveAsync(cancellationToken);
        call.Output.Result(new { holder.Identity, Revoked = chosen.Select(static certificate => certificate.Key) }, result);
        return ExitCodes.Success;
    }

    private Person? Leaving(Invocation call, Roster roster) => call.Get(_name) is { } name && !call.Get(_previous) ? roster.FindPerson(name) : null;

    /// <returns>The holder, the certificates that still have to be revoked, and whether the holder has no recorded certificate.</returns>
    private async Task<(Holder Holder, List<KnownCertificate> Chosen, bool HasNone)> ChooseAsync(
        Invocation call, EnsembleFolder folder, string? file, X509Certificate2? inFile, CancellationToken cancellationToken)
    {
        (string? name, bool keepsNewest) = (call.Get(_name), call.Get(_previous));
        KnownCertificate? given = inFile is null ? null : KnownCertificate.Of(inFile);
        await using Administration admin = await Administration.BeginAsync(call, cancellationToken);
        var holders = new Holders(folder, admin.Roster);
        Holder holder = given is null ? holders.Named(name!) : holders.Of(given.Identity);
        if (holder.Role == HolderRole.Member)
            throw CliException.Usage("A member's certificate cannot be revoked, because members do not check revocations between each other.");
        if (inFile is not null)
            folder.RequireSameEnsemble(inFile);

        List<KnownCertificate> all = (await CertificateLedger.ReadAsync(admin.Client, [holder.File], cancellationToken))
            .FindAll(certificate => certificate.Identity == holder.Identity);
        KnownCertificate? newest = all.FindLast(static certificate => certificate.IsValid);
        List<KnownCertificate> chosen = keepsNewest ? Previous(all, newest, file ?? holder.File) : Matching(all, given);
        if (chosen.Count == 0 && Leaving(call, admin.Roster) is null)
        {
            throw new CliException(
                ExitCodes.NotFound,
                $"No {(keepsNewest ? "earlier " : "")}certificate of '{name ?? holder.Name}' is known. "
                + "For one that the tool did not issue, pass only --file.");
        }

        chosen = chosen.FindAll(static certificate => !certificate.IsRevoked);
        await RequireNotOwnAsync(call, chosen, cancellationToken);
        RequireReplacement(call, holder, chosen, newest);
        return (holder, chosen, all.Count == 0);
    }

    private static List<KnownCertificate> Matching(List<KnownCertificate> all, KnownCertificate? given) =>
        given is null ? all : [all.Find(certificate => certificate.Key == given.Key) ?? given];

    private static List<KnownCertificate> Previous(List<KnownCertificate> all, KnownCertificate? newest, string? file)
    {
        if (newest is not null && CertificateFile.TryDescribe(file) is { } local && local.Key != newest.Key)
        {
            throw new CliException(
                ExitCodes.Conflict,
                $"{file} is not the newest certificate, so --previous would not keep it. If a renewal was interrupted, renew it again.");
        }

        return all.FindAll(certificate => certificate != newest);
    }

    private static async Task<int> RepeatAsync(Invocation call, EnsembleFolder folder, CancellationToken cancellationToken)
    {
        await using Administration admin = await Administration.BeginAsync(call, cancellationToken);
        List<KnownCertificate> undone = folder.Revocations.FindUndone(await CertificateLedger.ReadAsync(admin.Client, cancellationToken));
        await RequireNotOwnAsync(call, undone, cancellationToken);
        await CertificateLedger.RevokeAsync(admin, undone, cancellationToken);
        call.Output.Result(
            new { Revoked = undone.Select(static certificate => certificate.Key) },
            $"Repeated {Formats.Count(undone.Count, "revocation")} from {folder.Revocations.Folder}.");
        return ExitCodes.Success;
    }

    private static async Task RequireNotOwnAsync(Invocation call, List<KnownCertificate> chosen, CancellationToken cancellationToken)
    {
        TlsOptions tls = (await call.Connection.CreateOptionsAsync(cancellationToken)).Tls;
        string? own = AdminHttp.ReadTls(tls).ClientCertificateContext is { } context ? KnownCertificate.Of(context.TargetCertificate).Key : null;
        if (chosen.Exists(certificate => certificate.Key == own))
            throw new CliException(
                ExitCodes.Conflict, "You are connected with this certificate. Renew it, connect with the new one, and pass --previous.");
    }

    private void RequireReplacement(Invocation call, Holder holder, List<KnownCertificate> chosen, KnownCertificate? newest)
    {
        bool isNeeded = holder.Role is HolderRole.Application or HolderRole.Administrator;
        if (isNeeded && chosen.Exists(certificate => certificate == newest) && !call.Get(_force))
        {
            throw new CliException(
                ExitCodes.Conflict, $"This would revoke the newest certificate of '{holder.Name}'. Renew it and pass --previous, or pass --force.");
        }
    }

    private async Task WaitForApplicationsAsync(Invocation call, Holder holder, RunningInstances instances, CancellationToken cancellationToken)
    {
        if (call.Get(_grace) is { } grace)
        {
            if (grace > TimeSpan.Zero)
                call.Output.Note($"Waiting {Formats.Duration(grace)} for running instances to load the renewed file.");
            await Task.Delay(grace, cancellationToken);
            return;
        }

        bool mayBeRunning = holder.Role is HolderRole.Application or HolderRole.Other || instances.Groups.Length > 0;
        if (!call.Get(_previous) || !mayBeRunning)
            return;

        // A user who has answered the question has already accepted that the named instances are disconnected.
        TimeSpan limit = call.Get(Yes!) ? LongestWait : RunningInstances.BlindWait;
        call.Output.Note($"Waiting up to {Formats.Duration(limit)} for running instances to load the renewed file. To revoke at once, pass --grace 0.");
        await instances.WaitAsync(() => ServerFeature.ReadStatusAsync(call, cancellationToken), limit, TimeProvider.System, cancellationToken);
        foreach (string remaining in instances.Describe())
            call.Output.Warning($"Revoking anyway. {remaining}");
    }
}
