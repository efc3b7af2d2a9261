using Coordination.Cli.Applications;
using Coordination.Client;

namespace Coordination.Cli.Certificates;

internal sealed class CertListCommand : CliCommand
{
    private const int ShownKeyLength = 12;

    private readonly FolderOptions _folder = new();

    public CertListCommand()
        : base("list", "List the certificates, with their expiry dates.", "coordination cert list") => Add(_folder.Directory);

    public override string Remarks => "It shows what the tool has issued or revoked, and the certificates in the folder that 'init' wrote.";

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        EnsembleFolder folder = await _folder.OpenAsync(call, cancellationToken);
        CoordinationClient client = await call.Connection.ConnectWithoutChrootAsync(cancellationToken);
        Roster roster = await Roster.ReadAsync(client, cancellationToken);
        var holders = new Holders(folder, roster);
        List<KnownCertificate> all = await CertificateLedger.ReadAsync(client, holders.All.Select(static holder => holder.File), cancellationToken);
        Row[] rows =
        [
            .. from series in all.GroupBy(static certificate => certificate.Identity, StringComparer.Ordinal)
                .OrderBy(static g => g.Key, StringComparer.Ordinal)
               let holder = holders.Of(series.Key)
               let known = roster.People.FirstOrDefault(person => person.Identity == series.Key)
               let newest = series.LastOrDefault(static certificate => certificate.IsValid)
               from certificate in series
               select new Row(
                   holder.Name, holder.Role, holder.Identity, StateOf(certificate, newest), Formats.Time(certificate.Expires), certificate.Key,
                   known?.Application, known?.ConfigRoot),
        ];
        if (call.Json)
            call.Output.Json(rows);
        else
            call.Output.Table(["Name", "Role", "State", "Expires", "Key"], rows.Select(ToCells));
        foreach (Person person in roster.People.Where(person => !all.Exists(certificate => certificate.Identity == person.Identity && certificate.IsValid)))
            call.Output.Note($"'{person.Name}' has {person.DescribeAccess()}, with any valid certificate of {person.Identity}. The tool knows none.");
        folder.Revocations.WarnOfUndone(all, call.Output);
        return ExitCodes.Success;
    }

    private static string StateOf(KnownCertificate certificate, KnownCertificate? newest) => certificate switch
    {
        { IsRevoked: true } => "revoked",
        { IsValid: false } => "expired",
        _ => certificate == newest ? "current" : "previous",
    };

    private static string?[] ToCells(Row row)
    {
        string role = row.Role == HolderRole.ReadOnly ? "read-only" : row.Role.ToString().ToLowerInvariant();
        string? scope = row.Root is null ? row.Application : $"{row.Application}:{row.Root}";
        return [row.Name, scope is null ? role : $"{role} ({scope})", row.State, row.Expires.Split('T')[0], row.Key[..ShownKeyLength]];
    }

    private sealed record Row(string Name, HolderRole Role, string Identity, string State, string Expires, string Key, string? Application, string? Root);
}
