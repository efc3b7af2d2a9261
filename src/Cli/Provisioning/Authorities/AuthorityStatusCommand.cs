using System.Security.Cryptography.X509Certificates;
using Coordination.Cli.Certificates;
using Coordination.Server.Network;

namespace Coordination.Cli.Authorities;

internal sealed class AuthorityStatusCommand : CliCommand
{
    private readonly FolderOptions _folder = new();

    public AuthorityStatusCommand()
        : base("status", "Show which authorities the running members trust, and who uses each.", "coordination authority status") =>
        AddAll([.. _folder.All]);

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        EnsembleFolder folder = await _folder.OpenAsync(call, cancellationToken);
        Replacement? replacement = Replacement.Find(folder);
        string? denial = Replacement.Denial(folder);
        TrustSurvey survey = await TrustSurvey.ReadAsync(call.Connection, cancellationToken);
        Row[] rows =
        [
            .. survey.Members.SelectMany(static member => member.AllRoots()).Concat(replacement?.OldRoots ?? [])
                .DistinctBy(ClientCertificate.KeyOf, StringComparer.Ordinal).Select(root => RowOf(root, replacement, survey)),
        ];
        string[] unknown = [.. survey.Unknown, .. ReplacementChecks.NotServing(survey)];
        string? next = replacement is null ? null : NextStep(replacement, survey);
        string idle = denial is null ? "No replacement is in progress." : "Whether a replacement is in progress is unknown.";
        call.Output.Result(
            new { Authorities = rows, Next = next, Unknown = unknown },
            [.. rows.SelectMany(Describe), next is null ? idle : $"Next, run: coordination authority {next}"]);
        Array.ForEach(unknown, call.Output.Warning);
        if (denial is not null)
            call.Output.Warning(denial);
        return unknown.Length == 0 ? ExitCodes.Success : ExitCodes.CheckFailed;
    }

    private static Row RowOf(X509Certificate2 root, Replacement? replacement, TrustSurvey survey)
    {
        string key = ClientCertificate.KeyOf(root);
        PortTrust[] ports = [.. survey.Members.SelectMany(static member => member.Ports)];
        return new(
            root.Subject, key, IsOld: TrustFile.Has(replacement?.OldRoots ?? [], root),
            survey.Members.Any(member => TrustFile.Has(member.SuperuserRoots(), root)),
            [.. from member in survey.Members where TrustFile.Has(member.AllRoots(), root) select member.Name],
            [.. TrustSurvey.Describe(ports.SelectMany(static port => port.Connections).Where(group => group.Authority == key))]);
    }

    private static string NextStep(Replacement replacement, TrustSurvey survey)
    {
        if (replacement.MissingTrust(survey).Any())
            return "start";
        if (!replacement.HasIssued)
            return "issue";
        return replacement.OldMembers(survey).Any() ? "switch" : "finish";
    }

    private static IEnumerable<string> Describe(Row row) =>
    [
        row.Subject + (row.IsOld ? " (old)" : "") + (row.IssuesSuperuser ? ", which can issue a superuser" : ""),
        $"  trusted by {string.Join(", ", row.TrustedBy.DefaultIfEmpty("no member that answered"))}",
        .. row.UsedBy.Select(static user => $"  used by {user}"),
    ];

    private sealed record Row(string Subject, string Key, bool IsOld, bool IssuesSuperuser, string[] TrustedBy, string[] UsedBy);
}
