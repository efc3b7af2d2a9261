using Coordination.Server.Replication;
using Coordination.Server.Runtime;
using Microsoft.AspNetCore.Http;

namespace Coordination.Server.Admin;

/// <summary>Ends the restore hold, the period in which new sessions are rejected. Replies once this server accepts sessions.</summary>
internal sealed class EndHoldCommand(CommandContext server, ReplicaLoop loop)
{
    public const string Name = "end_restore_hold";

    private const string Confirmation = "old_clients_stopped";

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>The timeout. An observer's report takes up to two pings to reach the leader, and expiry rounds up to a tick.</summary>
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

    /// <summary>Posts a call from a pool thread, because the posting thread may run the event loop and miss its timeout.</summary>
    private Task<bool> OnLoopAsync(Func<Replica, bool> call, CancellationToken cancellationToken) =>
        Task.Run(() => loop.CallAsync((replica, _) => call(replica)), cancellationToken)
            .WaitAsync(AdminServer.Timeout, server.Time, cancellationToken);
}
