using Coordination.Cli.Znodes;
using Coordination.Client;

namespace Coordination.Cli.Applications;

internal sealed class AppListCommand() : CliCommand("list", "List the applications.", "coordination app list")
{
    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        CoordinationClient client = await call.Connection.ConnectWithoutChrootAsync(cancellationToken);
        Roster roster = await Roster.ReadAsync(client, cancellationToken);
        List<StoredQuota> quotas = roster.Applications.Count > 0 ? await new QuotaStore(client).ReadAsync(cancellationToken) : [];
        Row[] rows =
        [
            .. from application in roster.Applications
               let quota = quotas.Find(quota => quota.Path == application.Root)
               select new Row(
                   application.Name, application.Root.Value, [.. application.Identities.Select(static identity => Identity.Describe(identity))],
                   application.Services, quota?.Znodes.Limit, quota?.Bytes.Limit),
        ];
        if (call.Json)
            call.Output.Json(rows);
        else if (rows.Length > 0)
            call.Output.Table(["Application", "Root", "Identities", "Services", "Max znodes", "Max size"], rows.Select(ToCells));
        else
            call.Output.Note("There are no applications. Add one with 'coordination app add NAME'.");
        return ExitCodes.Success;
    }

    private static string?[] ToCells(Row row) =>
    [
        row.Name, row.Root, string.Join(", ", row.Identities), string.Join(", ", row.Services),
        row.MaxZnodes is { } count ? Invariant($"{count:N0}") : "-", row.MaxBytes is { } bytes ? Formats.Bytes(bytes) : "-",
    ];

    private sealed record Row(string Name, string Root, string[] Identities, IReadOnlyList<string> Services, long? MaxZnodes, long? MaxBytes);
}
