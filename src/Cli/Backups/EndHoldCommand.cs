using System.Net;
using System.Text.Json;

namespace Coordination.Cli.Backups;

/// <summary>Ends the period after a restore in which the servers refuse new sessions. It works through any member's AdminServer.</summary>
internal sealed class EndHoldCommand : CliCommand
{
    // The server normally responds within a few ticks. This timeout matters only if the server hangs.
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(2);

    public EndHoldCommand()
        : base("end-hold", "Accept new sessions early after a restore.", "coordination end-hold --admin zk1:8080 --user super") =>
        AddYesOption();

    public override string Remarks =>
        "Stop every client of the old ensemble first: one that still runs may rely on a lock that a new client can now take. The command "
        + "needs the AdminServer of any member, and an identity that coordination.adminUsers admits, usually the superuser.";

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        IReadOnlyList<Uri> servers = await call.Connection.RequireAdminUrlsAsync(cancellationToken);
        using HttpClient http = await call.Connection.CreateAdminClientAsync(cancellationToken);
        await call.ConfirmAsync("Has every client of the old ensemble stopped? Otherwise, two clients can hold one lock.", cancellationToken);

        List<CliException> failures = [];
        foreach (Uri server in servers)
        {
            try
            {
                bool ended = await SendAsync(call, http, server, cancellationToken);
                call.Connection.RecordServing(server);
                call.Output.Result(new { Ended = ended }, ended ? "The hold has ended. The servers accept new sessions." : "There is no hold.");
                return ExitCodes.Success;
            }
            catch (CliException e) when (e.Code != ExitCodes.AccessDenied)
            {
                failures.Add(e);
            }
        }

        throw new CliException(failures.Max(static e => e.Code), $"Cannot end the hold. {string.Join(' ', failures.Select(static e => e.Message))}");
    }

    private static async Task<bool> SendAsync(Invocation call, HttpClient http, Uri server, CancellationToken cancellationToken)
    {
        using ProgressLine progress = call.Output.Progress($"Waiting for {server.Authority}");
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(Limit);
        try
        {
            using HttpResponseMessage response =
                await http.PostAsync(new Uri(server, "commands/end_restore_hold?old_clients_stopped=true"), content: null, timeout.Token);
            if (response.StatusCode is HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden)
            {
                throw new CliException(
                    ExitCodes.AccessDenied,
                    $"{server.Authority} denied the command. Use --user or --tls-cert for the superuser, or an identity in coordination.adminUsers.");
            }

            using JsonDocument reply = JsonDocument.Parse(await response.Content.ReadAsByteArrayAsync(timeout.Token));
            JsonElement Field(string name) =>
                reply.RootElement.ValueKind == JsonValueKind.Object && reply.RootElement.TryGetProperty(name, out JsonElement value) ? value : default;
            return Field("ended") is { ValueKind: JsonValueKind.True or JsonValueKind.False } ended
                ? ended.GetBoolean()
                : throw new CliException(ExitCodes.Rejected, $"{server.Authority}: {Field("error").ToString().TrimEnd('.')}.");
        }
        catch (JsonException e)
        {
            throw new CliException(ExitCodes.Rejected, $"{server.Authority} is not the AdminServer of a Coordination server.", e);
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException && !cancellationToken.IsCancellationRequested)
        {
            string reason = e is HttpRequestException ? e.GetBaseException().Message.TrimEnd('.') : "timed out";
            throw new CliException(ExitCodes.CannotConnect, $"{server.Authority}: {reason}.", e);
        }
    }
}
