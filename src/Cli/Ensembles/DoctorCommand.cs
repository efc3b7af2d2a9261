using System.CommandLine;
using Coordination.Cli.Applications;
using Coordination.Cli.Certificates;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes.Doctor;
using Coordination.Recipes.Inspection;

namespace Coordination.Cli.Ensembles;

internal sealed class DoctorCommand : CliCommand
{
    private readonly Option<bool> _strict = new("--strict") { Description = "Also fail on warnings." };
    private readonly Option<bool> _allowOneVoter = ZnodeOptions.Flag("--allow-one-voter", "Accept a single voter although the members have changed.");
    private readonly FolderOptions _folder = new();
    private readonly Option<int> _maxZnodes = new("--max-znodes")
    {
        Description = "How many znodes to check in each application, and outside them. 0 checks only their roots.",
        HelpName = "count",
        DefaultValueFactory = static _ => 100_000,
    };

    public DoctorCommand()
        : base("doctor", "Check an ensemble for faults and risks, and say what to do.", "coordination doctor",
            "coordination doctor --strict --json")
    {
        Add(_strict);
        Add(_allowOneVoter);
        Add(_maxZnodes);
        Add(_folder.Directory);
    }

    public override string Remarks =>
        "The command changes nothing on the servers, and checks every application that you may read. "
        + "The exit code is 27 after an error, and 20 if no server answers.";

    public static object ToJson(Finding finding) => new { finding.Severity, finding.Check, finding.Message, finding.Advice, finding.Paths };

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        if (call.Get(_maxZnodes) < 0)
            throw CliException.Usage("--max-znodes must be 0 or more.");

        (EnsembleStatus status, List<Finding> found) = await ExamineAsync(call, cancellationToken);
        if (call.Get(_allowOneVoter) && status.Configuration is { } members && EnsembleChecks.HasOneVoter(members))
            found.RemoveAll(static finding => finding.Check is "voters" or "tolerance");
        Finding[] findings = [.. found.OrderByDescending(static finding => finding.Severity)];
        int errors = findings.Count(static finding => finding.Severity == Severity.Error);
        int warnings = findings.Count(static finding => finding.Severity == Severity.Warning);
        string summary = $"Checked {Formats.Count(status.Servers.Count, "server")}: "
            + $"{Formats.Count(errors, "error")}, {Formats.Count(warnings, "warning")}."
            + (found.Exists(static finding => finding.Check == "skipped") ? " The check is incomplete: see the notes." : "");
        call.Output.Result(
            new { Errors = errors, Warnings = warnings, Findings = findings.Select(ToJson) },
            findings.SelectMany(static finding =>
                new[] { $"{finding.Severity.ToString().ToLowerInvariant(),-8} {finding.Message}", $"{"",-8} {finding.Advice}", "" })
                .Append(summary));
        return status.Servers.All(static server => server.Role == ServerRole.Unreachable) ? ExitCodes.CannotConnect
            : errors > 0 || (warnings > 0 && call.Get(_strict)) ? ExitCodes.CheckFailed
            : ExitCodes.Success;
    }

    private async Task<(EnsembleStatus Status, List<Finding> Findings)> ExamineAsync(Invocation call, CancellationToken cancellationToken)
    {
        CoordinationOptions options = await call.Connection.CreateOptionsAsync(cancellationToken);

        // Create a temporary client to validate the whole connection string before its chroot is removed.
        await ClientSettings.CreateClient(options).DisposeAsync();
        options.ConnectionString = options.ConnectionString.Split('/')[0];
        await using CoordinationClient client = ClientSettings.CreateClient(options);
        using ProgressLine progress = call.Output.Progress("Checking");
        EnsembleStatus status = await client.GetEnsembleStatusAsync(
            new() { Timeout = options.ConnectTimeout, IncludeMetrics = true, IncludeDiagnostics = true }, cancellationToken);
        call.Connection.RecordServing(status);
        List<Finding> findings =
        [
            .. await ReachabilityCheck.ExplainAsync(status, EnsembleFindings.Of(status, DateTimeOffset.UtcNow), cancellationToken),
            .. SecurityChecks.OwnCertificates(options.Tls, DateTimeOffset.UtcNow), .. SecurityChecks.Encryption(status, options.Tls),
            .. SettingChecks.Run(status),
        ];
        if (await SplitCheck.ExamineAsync(call, client, status, cancellationToken) is { } split)
            findings.Insert(0, split);
        if (!status.HasQuorum || findings.Exists(static finding => finding.Check == "restore-hold"))
            return (status, findings);

        try
        {
            await client.ConnectAsync(cancellationToken);
            findings.AddRange(await SecurityChecks.RootAclAsync(client, options, status, cancellationToken));
            await ExamineZnodesAsync(call, client, status, findings, progress, cancellationToken);
            if (call.Get(_maxZnodes) > 0 && findings.Exists(static finding => finding.Check == "memory"))
                findings.Add(await UsageChecks.LargestSubtreesAsync(client, call.Get(_maxZnodes), progress, cancellationToken));
        }
        catch (CoordinationException e)
        {
            findings.Add(new(Severity.Error, "session", $"Cannot read the znodes. {e.Message}", SessionAdvice(status, findings)));
        }

        return (status, findings);
    }

    private static string SessionAdvice(EnsembleStatus status, List<Finding> findings)
    {
        if (findings.Exists(static finding => finding.Check == "serving"))
            return "First resolve the errors of the servers that are not ready.";
        return status.Servers.Where(SplitCheck.IsServingMember).ToArray() is [var only] && ServerReport.LeadsWithoutClients(only)
            ? "With leaderServes=no, the leader accepts no sessions. Name a follower in --server or the context."
            : "Check the credentials and the servers' logs.";
    }

    /// <summary>Adds each finding as it is made, so that a lost connection does not discard the earlier ones.</summary>
    private async Task ExamineZnodesAsync(
        Invocation call, CoordinationClient client, EnsembleStatus status, List<Finding> findings, ProgressLine progress,
        CancellationToken cancellationToken)
    {
        await client.SyncAsync(ZnodePath.Root, cancellationToken);
        ZnodePath chroot = call.ResolvePath((await call.Connection.GetSettingsAsync(cancellationToken)).ToServerPath(ZnodePath.Root));
        ApplicationSurvey registry = await ApplicationSurvey.ReadAsync(client, cancellationToken);
        var protection = new ProtectionChecks(client, status, registry);
        var walk = new WalkOptions
        {
            AllowUnreadable = true,
            ReadAcl = !protection.AllInherit,
            MaxZnodes = call.Get(_maxZnodes),
            MaxChildren = ZnodeChecks.ManyChildren - 1,
        };
        var tree = new TreeSurvey(client);
        await tree.WalkAsync([chroot, .. registry.GetRootsUnder(ZnodePath.Root)], walk, progress, cancellationToken);
        findings.AddRange([.. protection.Inheritance(tree.OpenUnderProtected), .. tree.Gaps()]);
        if (walk.MaxZnodes > 0)
            findings.AddRange(ZnodeChecks.Run(tree.Large));
        findings.AddRange(await protection.RootsAsync(cancellationToken));
        findings.AddRange(await LedgerChecks.RunAsync(client, status, cancellationToken));
        findings.AddRange(await AccessChecks.RunAsync(call, client, registry, _folder, cancellationToken));
        findings.AddRange(await FolderCheck.RunAsync(call, client, _folder, cancellationToken));
        findings.AddRange(await ApplicationChecks.RunAsync(client, tree.Map, cancellationToken));
        findings.AddRange(await WorkChecks.RunAsync(client, tree, cancellationToken));
        await UsageChecks.AddQuotasAsync(findings, client, status, protection, registry, cancellationToken);
    }
}
