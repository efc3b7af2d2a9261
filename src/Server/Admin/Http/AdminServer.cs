using System.Net;
using Coordination.Server.Runtime;
using Coordination.Server.Runtime.Clients;
using Microsoft.AspNetCore.Http;

namespace Coordination.Server.Admin;

/// <summary>Answers the requests on the AdminServer's port: Apache ZooKeeper's commands, and the health probes.</summary>
internal sealed class AdminServer(CommandContext server, ReplicaLoop loop, StatusSource source, AdminAuthorizer authorizer, BackupCommands backups)
{
    /// <summary>How long a request waits for the event loop or the disk. It is below Prometheus's default scrape timeout of 10 s.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    private readonly string _prefix = $"/{server.Options.Admin.CommandPath.Trim('/')}".TrimEnd('/');
    private readonly Lock _gate = new();
    private Task<SystemStatistics>? _disk;
    private volatile bool _isStopping;

    /// <summary>Makes the readiness probe fail, so that a load balancer stops sending clients while the server drains.</summary>
    public void BeginStop() => _isStopping = true;

    /// <summary>Whether an exception means that the server is stuck, has failed or has stopped.</summary>
    public static bool IsUnavailable(Exception error) => error is TimeoutException or InvalidOperationException;

    public static string Explain(Exception error) => error is TimeoutException
        ? Invariant($"The server did not respond within {Timeout.TotalSeconds} s. Its event loop or its disk may be stuck.")
        : error.Message;

    public Task HandleAsync(HttpContext context)
    {
        string path = context.Request.Path.Value ?? "";
        if (path is "/health/live" or "/health/ready")
            return HttpPort.RequireRead(context) ? ProbeAsync(context, needsCommits: path == "/health/ready") : Task.CompletedTask;
        if (server.Options.Admin.HandshakeCertificates == ClientCertificates.Want && context.Features.Get<ClientCertificateFeature>() is null)
        {
            context.Response.Headers.Connection = "close";
            return JsonReply.SendErrorAsync(context, 401, "", "Only the health probes work without a client certificate (admin.needClientAuth)");
        }

        if (path == _prefix || path == $"{_prefix}/")
            return HttpPort.RequireRead(context) ? HttpPort.SendTextAsync(context, 200, Index(), "text/html; charset=utf-8") : Task.CompletedTask;
        return path.StartsWith($"{_prefix}/", StringComparison.Ordinal)
            ? RunAsync(context, path[(_prefix.Length + 1)..])
            : HttpPort.SendTextAsync(context, 404, $"Not found. Use {_prefix}/, /health/live or /health/ready.\n");
    }

    private string Index() => string.Concat(AdminCommands.All.Select(static command => command.Name).Order(StringComparer.Ordinal)
        .Select(name => $"<a href=\"{WebUtility.HtmlEncode(_prefix)}/{name}\">{name}</a>\n<br/>\n"));

    private async Task ProbeAsync(HttpContext context, bool needsCommits)
    {
        if (JoinDelay.Read(context.Request.Query) is not { } delay)
        {
            await HttpPort.SendTextAsync(context, 400, $"{JoinDelay.Parameter} must be a whole number of seconds, such as 35.\n");
            return;
        }

        string? problem;
        try
        {
            ServerStatus status = await source.GetAsync(Timeout, context.RequestAborted);
            problem = !needsCommits ? null : _isStopping ? "The server is stopping." : status.NotReadyReason ?? delay.NotReadyReason(status);
        }
        catch (Exception e) when (IsUnavailable(e))
        {
            problem = Explain(e);
        }

        context.Response.Headers.CacheControl = "no-store";
        await HttpPort.SendTextAsync(context, problem is null ? 200 : 503, $"{problem ?? "OK"}\n");
    }

    private async Task RunAsync(HttpContext context, string name)
    {
        // As in Apache, the status is 200 even for an unknown command or a server that is not serving. Callers check the "error" field.
        if (AdminCommands.Find(name) is not { } command)
        {
            await JsonReply.SendErrorAsync(context, 200, name, $"Unknown command: {name}");
            return;
        }

        if (context.Request.Method != command.Method && (command.IsProtected || !HttpMethods.IsHead(context.Request.Method)))
        {
            context.Response.Headers.Allow = command.Method;
            await JsonReply.SendErrorAsync(context, 405, command.Name, $"This command requires the HTTP method {command.Method}");
            return;
        }

        try
        {
            // Wait for the status first. Concurrent requests share one status call, so if the event loop is stuck, they time out here
            // instead of each queuing more work on it.
            ServerStatus status = await source.GetAsync(Timeout, context.RequestAborted);
            if (command.NeedsQuorum && !status.IsServing)
                await JsonReply.SendErrorAsync(context, 200, command.Name, "This ZooKeeper instance is not currently serving requests");
            else if (NeedsAuthorization(context, command) && authorizer.Check(Credentials.Of(context), command.Name) is { } denial)
                await JsonReply.SendErrorAsync(context, denial.Status, command.Name, denial.Message);
            else
                await ExecuteAsync(context, command, status);
        }
        catch (Exception e) when (IsUnavailable(e))
        {
            if (context.Response.HasStarted)
                context.Abort();
            else
                await JsonReply.SendErrorAsync(context, 503, command.Name, Explain(e));
        }
    }

    private bool NeedsAuthorization(HttpContext context, AdminCommand command) =>
        command.IsProtected || (command.ListsPaths && server.Options.Security.InheritAcls) || Credentials.HasBackupCertificate(context);

    private async Task ExecuteAsync(HttpContext context, AdminCommand command, ServerStatus status)
    {
        if (command.Name == TransferCommand.Name)
        {
            await new TransferCommand(server, loop).RunAsync(context);
            return;
        }

        if (command.Name == EndHoldCommand.Name)
        {
            await new EndHoldCommand(server, loop).RunAsync(context);
            return;
        }

        if (command.Run is not { } run)
        {
            await (command.Method == HttpMethods.Post ? backups.RestoreAsync(context) : backups.SnapshotAsync(context));
            return;
        }

        SystemStatistics? disk = command.ReadsDisk ? await ReadDiskAsync().WaitAsync(Timeout, server.Time, context.RequestAborted) : null;
        if (disk?.Error is { } error)
            throw new InvalidOperationException(error);

        CommandCall call = new(server, status, disk, context.Request.Query);
        if (!command.RunsOnLoop)
        {
            await JsonReply.SendAsync(context, 200, command.Name, run(call));
            return;
        }

        JsonReply reply = await OnLoopAsync(context, traffic => new JsonReply(command.Name, run(call with { Traffic = traffic })).WriteSlice());
        await reply.SendSliceAsync(context);
        while (!reply.IsComplete)
            await (await OnLoopAsync(context, _ => reply.WriteSlice())).SendSliceAsync(context);
    }

    /// <summary>
    /// Runs a call on the event loop, with a timeout. A thread that posts to an idle event loop may have to run the loop itself, and could
    /// then not time out, so a thread pool thread does the posting.
    /// </summary>
    private Task<T> OnLoopAsync<T>(HttpContext context, Func<ClientTraffic, T> call) =>
        Task.Run(() => loop.CallAsync((_, traffic) => call(traffic))).WaitAsync(Timeout, server.Time, context.RequestAborted);

    /// <summary>Collects disk statistics. Concurrent requests share one task, so a hanging disk blocks only one thread.</summary>
    private Task<SystemStatistics> ReadDiskAsync()
    {
        lock (_gate)
            return _disk = _disk is { IsCompleted: false } ? _disk : Task.Run(() => SystemStatistics.Gather(server));
    }
}
