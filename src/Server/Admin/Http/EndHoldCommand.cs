using Coordination.Server.Replication;
using Coordination.Server.Runtime;
using Microsoft.AspNetCore.Http;

namespace Coordination.Server.Admin;

/// <summary>
/// The command that ends the restore hold: the period after a restore in which new sessions are rejected, because clients of the old
/// ensemble may still rely on their locks. It replies once this server accepts sessions.
/// </summary>
internal sealed class EndHoldCommand(CommandContext server, ReplicaLoop loop)
{
    public const string Name = "end_restore_hold";

    private const string Confirmation = "old_clients_stopped";

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// How long to wait for the hold to end. The hold is implemented as a session, and ending it shortens that session's timeout. From an
    /// observer, the new timeout takes up to two pings to reach the leader, which then rounds the expiry up to a tick.
    /// </summary>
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

    /// <summary>
    /// Runs a call on the event loop, with a timeout. A thread that posts to an idle event loop may have to run the loop itself, and could
    /// then not time out, so a thread pool thread does the posting.
    /// </summary>
    private Task<bool> OnLoopAsync(Func<Replica, bool> call, CancellationToken cancellationToken) =>
        Task.Run(() => loop.CallAsync((replica, _) => call(replica)), cancellationToken)
            .WaitAsync(AdminServer.Timeout, server.Time, cancellationToken);
}
