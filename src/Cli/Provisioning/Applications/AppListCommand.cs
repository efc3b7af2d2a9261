using Coordination.Client;
using Coordination.Recipes.Doctor;

namespace Coordination.Cli.Applications;

internal sealed class AppListCommand() : CliCommand("list", "List the applications, their sizes and their sessions.", "coordination app list")
{
    private static readonly string[] Headers = ["Application", "Root", "Identities", "Services", "Max znodes", "Max size", "Znodes", "Size", "Sessions"];

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        CoordinationClient client = await call.Connection.ConnectWithoutChrootAsync(cancellationToken);
        Roster roster = await Roster.ReadAsync(client, cancellationToken);
        if (roster.Applications.Count == 0)
        {
            if (call.Json)
                call.Output.Json(roster.Applications);
            else
                call.Output.Note("There are no applications. Add one with 'coordination app add NAME'.");
            return ExitCodes.Success;
        }

        List<StoredQuota> quotas = await new QuotaStore(client).ReadAsync(cancellationToken);
        EnsembleStatus status = await ServerFeature.ReadStatusAsync(call, cancellationToken);
        var connected = ConnectedClients.Of(status);
        ApplicationSize[] sizes = ApplicationSize.Of(status);
        Row[] rows =
        [
            .. from clients in ApplicationClients.Of(roster.Applications, connected)
               let quota = quotas.Find(quota => quota.Path == clients.Application.Root)
               let size = Array.Find(sizes, size => size.Name == clients.Application.Name)
               select new Row(clients, size?.Znodes ?? quota?.Znodes.Used, size?.Bytes ?? quota?.Bytes.Used, quota),
        ];
        if (call.Json)
            call.Output.Json(rows.Select(ToJson));
        else if (call.Terminal.IsOutputTerminal)
            WriteTables(call.Output, rows);
        else
            call.Output.Table([.. Headers, "Keys in use"], rows.Select(ToSingleLine));
        if (!call.Json && Array.Exists(rows, static row => row.HasDefaultLimit))
            call.Output.Note(DefaultQuota.Explanation);
        if (connected.Caveat is { } caveat)
            call.Output.Note(caveat);
        return ExitCodes.Success;
    }

    private static void WriteTables(Output output, Row[] rows)
    {
        output.Table(Headers, rows.Select(ToCells));
        string?[][] certificates =
        [
            .. from row in rows
               from client in row.Clients.Groups
               where client.Certificate is not null
               select ToCells(row.Clients.Application.Name, client, client.Certificate!),
        ];
        if (certificates.Length == 0)
            return;

        output.Line();
        output.Table(["Key in use", "Application", "State", "Expires", "Sessions", "From"], certificates);
    }

    /// <summary>Scripts expect one line for each application.</summary>
    private static string?[] ToSingleLine(Row row) =>
    [
        .. ToCells(row),
        string.Join("; ", row.Clients.Groups.Where(static client => client.Certificate is not null)
            .Select(static client => $"{client.Certificate!.ShortKey} {client.Certificate.Expiry}, {client.Usage}")),
    ];

    private static string?[] ToCells(Row row) =>
    [
        row.Clients.Application.Name, row.Clients.Application.Root.Value, Identity.Describe(row.Clients.Application.Identities),
        string.Join(", ", row.Clients.Application.Services), row.Limit(Count(row.MaxZnodes)), row.Limit(Size(row.MaxBytes)),
        Count(row.Znodes) ?? "unknown", Size(row.Bytes) ?? "unknown", row.Clients.SessionText,
    ];

    private static string?[] ToCells(string application, ClientGroup client, CertificateInUse certificate) =>
    [
        certificate.ShortKey, application, certificate.State.ToString().ToLowerInvariant(), $"{certificate.Expires:u}",
        client.Sessions > 0 ? Count(client.Sessions) : "rejected", client.Origin,
    ];

    private static string? Count(long? count) => count is null ? null : Invariant($"{count:N0}");

    private static string? Size(long? bytes) => bytes is { } value ? Formats.Bytes(value) : null;

    private static object ToJson(Row row) => new
    {
        row.Clients.Application.Name,
        row.Clients.Application.Root,
        Identities = row.Clients.Application.Identities.Select(static identity => Identity.Describe(identity)),
        row.Clients.Application.Services,
        row.MaxZnodes,
        row.MaxBytes,
        row.HasDefaultLimit,
        row.Znodes,
        row.Bytes,
        row.Clients.Sessions,
        SessionsAreComplete = row.Clients.IsComplete,
        Certificates =
            from client in row.Clients.Groups
            let used = client.Certificate
            where used is not null
            select new { client.Identity, used.Key, used.Authority, Expires = Formats.Time(used.Expires), used.State, client.Sessions, client.Addresses },
    };

    private sealed record Row(ApplicationClients Clients, long? Znodes, long? Bytes, StoredQuota? Quota)
    {
        public long? MaxZnodes => Quota?.Znodes.Limit;

        public long? MaxBytes => Quota?.Bytes.Limit;

        public bool HasDefaultLimit => Quota is { IsDefault: true };

        public string Limit(string? value) => HasDefaultLimit ? value + DefaultQuota.Mark : value ?? "-";
    }
}
