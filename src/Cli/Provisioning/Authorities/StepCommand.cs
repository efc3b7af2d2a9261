using System.CommandLine;
using System.Diagnostics;
using Coordination.Cli.Applications;
using Coordination.Cli.Certificates;

namespace Coordination.Cli.Authorities;

/// <summary>A step of a replacement. It succeeds only when every running member confirms its result, and it can be repeated.</summary>
internal abstract class StepCommand : CliCommand
{
    protected const string RepeatAdvice = "Correct that, and run the command again.";

    private static readonly TimeSpan DefaultWait = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    private readonly FolderOptions _folder = new();
    private readonly Option<TimeSpan?> _wait = Formats.DurationOption("--wait", "How long to wait for members and clients. The default is 10s.");

    protected StepCommand(string name, string description, params string[] examples)
        : base(name, description, examples) => AddAll([_wait, .. _folder.All]);

    public sealed override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        await call.Connection.RequireAdminUrlsAsync(cancellationToken);
        Replacement replacement = await OpenAsync(call, await _folder.OpenAsync(call, cancellationToken), cancellationToken);

        // The caller's own certificate and roots may be lost, or stop working during the step.
        ConnectionContext settings = replacement.Folder.AdminServers with
        {
            Tls = true,
            TlsCa = replacement.Folder.RootFile,
            TlsCert = replacement.AdministratorFile,
            ConnectTimeout = (await call.Connection.GetSettingsAsync(cancellationToken)).ConnectTimeout,
        };
        await using Connection connection = call.Connection.With(settings);
        await RunAsync(new Invocation(call.Parsed, call.Terminal, call.Output, connection), new(replacement.Folder.With(settings)), cancellationToken);
        return ExitCodes.Success;
    }

    protected static string CopyAdvice(Replacement replacement, string files) => replacement.Folder.SecretsCommand is { } apply
        ? $"Run this command again with --wait 3m, after you have written the Secrets: {apply}"
        : $"Copy {files} from each member's folder in {replacement.Folder.Location} to its host, and run the command again. "
            + "A member that does not reload its certificates also needs a restart.";

    /// <summary>A handshake does not tell a member which roots its client trusts, so a step can only name the clients and the consequence.</summary>
    /// <returns>Whether a client with the old root can connect to every member.</returns>
    protected static async Task<bool> WarnAboutRootsAsync(Invocation call, Replacement replacement, TrustSurvey survey, CancellationToken cancellationToken)
    {
        (bool oldRootWorks, string consequence) = await CheckOldRootAsync(call, replacement, survey, cancellationToken);
        string[] clients =
        [
            .. replacement.NewClientFiles.Select(static file => CertificateFile.TryDescribe(file)!.Identity)
                .Union(survey.Clients.Select(static group => Identity.OfSubject(group.Subject)), StringComparer.Ordinal)
                .Where(static identity => identity != Identity.Administrator).Select(Identity.SubjectOf).Order(StringComparer.Ordinal),
        ];
        if (clients.Length > 0)
            call.Output.Warning($"Cannot check whether these clients have the new {TrustFile.Servers}: {string.Join(", ", clients)}. {consequence}");
        return oldRootWorks;
    }

    protected virtual Task<Replacement> OpenAsync(Invocation call, EnsembleFolder folder, CancellationToken cancellationToken) =>
        Task.FromResult(Replacement.Open(folder));

    /// <param name="call">An invocation that connects as the new administrator.</param>
    protected abstract Task RunAsync(Invocation call, Replacement replacement, CancellationToken cancellationToken);

    /// <summary>Waits until every member answers and the check finds nothing. Otherwise, throws with what remains and the advice.</summary>
    protected async Task<TrustSurvey> RequireAsync(
        Invocation call, Func<TrustSurvey, IEnumerable<string>> check, string advice, CancellationToken cancellationToken)
    {
        using ProgressLine progress = call.Output.Progress("Checking the members");
        long started = Stopwatch.GetTimestamp();
        while (true)
        {
            TrustSurvey survey = await TrustSurvey.ReadAsync(call.Connection, cancellationToken);
            string[] remaining = [.. survey.Unknown.Concat(check(survey)).Distinct(StringComparer.Ordinal).Select(static line => SafeText.Line(line))];
            if (remaining.Length == 0)
                return survey;
            if (Stopwatch.GetElapsedTime(started) >= (call.Get(_wait) ?? DefaultWait))
                throw new CliException(ExitCodes.CheckFailed, $"This step is not complete:\n  {string.Join("\n  ", remaining)}\n{advice}");
            await Task.Delay(PollInterval, cancellationToken);
        }
    }

    /// <summary>Waits until no connected client uses an old certificate. If forced, only names those that do.</summary>
    protected async Task<TrustSurvey> RequireNewClientsAsync(Invocation call, Replacement replacement, bool isForced, CancellationToken cancellationToken)
    {
        if (!replacement.HasIssued)
            throw new CliException(ExitCodes.CheckFailed, "The clients have no new certificates yet. Run 'coordination authority issue' first.");

        await RequireAsync(call, Ready, RepeatAdvice, cancellationToken);
        TrustSurvey survey = await RequireAsync(
            call, now => Ready(now).Concat(isForced ? [] : replacement.OldClients(now)),
            "Deploy the whole folder of each client, and run the command again. To end the access of these clients instead, pass --force.",
            cancellationToken);
        foreach (string client in replacement.OldClients(survey))
            call.Output.Warning($"{client} It loses its access.");
        return survey;

        IEnumerable<string> Ready(TrustSurvey now) => ReplacementChecks.NotServing(now).Concat(replacement.MissingTrust(now));
    }

    /// <summary>Connects as a client with the old root does, because a member's file may have been written without the cross-certificate.</summary>
    private static async Task<(bool Works, string Consequence)> CheckOldRootAsync(
        Invocation call, Replacement replacement, TrustSurvey survey, CancellationToken cancellationToken)
    {
        if (replacement.OldRootWorksUntil is not { } end)
            return (false, "The members' new certificates are not cross-signed, so a client with the old file cannot connect again.");

        ConnectionContext settings = await call.Connection.GetSettingsAsync(cancellationToken);
        await using Connection withOldRoot = call.Connection.With(settings with { TlsCa = replacement.OldRootsFile });
        TrustSurvey reached = await TrustSurvey.ReadAsync(withOldRoot, cancellationToken);
        string[] failed = [.. survey.Members.Select(static one => one.Name).Except(reached.Members.Select(static one => one.Name), StringComparer.Ordinal)];
        if (failed.Length == 0)
            return (true, $"A .NET, Java or OpenSSL client with the old file keeps working until {Formats.Date(end)}. Other clients need the new file.");

        return (false, $"A connection with the old file failed for {string.Join(", ", failed)}. If member.pem lacks the cross-certificate, a Java "
            + "client with both roots fails too. Run 'coordination cert renew' for each of these members, and deploy the result.");
    }
}
