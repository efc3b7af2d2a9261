using Coordination.Server.Replication;
using Coordination.Server.Runtime;
using Microsoft.AspNetCore.Http;

namespace Coordination.Server.Admin;

/// <summary>Ends the period after a restore in which new sessions are rejected, and replies once this server accepts sessions.</summary>
internal sealed class EndHoldCommand(CommandContext server, ReplicaLoop loop)
{
    public const string Name = "end_restore_hold";

    private const string Confirmation = "old_clients_stopped";

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>An observer's report reaches the leader within two pings, and session expiry is rounded up to a tick.</summary>
    private TimeSpan Limit => (server.Options.TickTime * 4) + (AdminServer.Timeout * 2);

    public async Task RunAsync(HttpContext context)
    {
        if (context.Request.Query[Confirmation] != "true")
        {
            await JsonReply.SendErrorAsync(
                context, 400, Name, $"A client of the old ensemble may still rely on its locks. Stop all of them, then pass {Confirmation}=true");
            return;
        }

        long start = server.Time.GetTimestamp();
        bool wasHeld = await OnLoopAsync(static replica => replica.ShortenHold(), context.RequestAborted);
        while (await OnLoopAsync(static replica => replica.HoldRemaining is not null, context.RequestAborted))
        {
            if (server.Time.GetElapsedTime(start) >= Limit)
            {
                await JsonReply.SendErrorAsync(context, 503, Name, "The hold has not ended, perhaps because the leader has changed. Try again");
                return;
            }

            await Task.Delay(PollInterval, TimeProvider.System, context.RequestAborted);
        }

        await JsonReply.SendAsync(context, 200, Name, ("ended", wasHeld));
    }

    /// <summary>Posts from another thread, because the posting thread can end up running the loop and would miss its timeout.</summary>
    private Task<bool> OnLoopAsync(Func<Replica, bool> call, CancellationToken cancellationToken) =>
        Task.Run(() => loop.CallAsync((replica, _) => call(replica)), cancellationToken)
            .WaitAsync(AdminServer.Timeout, server.Time, cancellationToken);
}
