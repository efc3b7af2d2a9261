using System.Net;
using System.Net.Sockets;

namespace Coordination.Proof.Worker.LoadGenerators;

/// <summary>Many sessions that are affected by one event: a change that they all watch, or a server restart.</summary>
internal static class Storms
{
    public const string ReadyLine = "ready";

    /// <summary>
    /// The prefix of the line printed when all sessions have been notified. The last notification's time follows, in
    /// <see cref="BootClock"/> ticks.
    /// </summary>
    public const string DeliveredPrefix = "delivered ";

    /// <summary>
    /// The prefix of the line printed when all sessions have reconnected. The rest of the line has the number of resumed sessions, the
    /// number of lost sessions, and the time of the last reconnect in <see cref="BootClock"/> ticks.
    /// </summary>
    public const string ReturnedPrefix = "returned ";

    private const int OpeningAtOnce = 64;

    public static async Task WatchAsync(Settings settings, CancellationToken stop)
    {
        StormSession[] sessions = await OpenAsync(settings, stop);
        await Parallel.ForEachAsync(sessions, Few(stop), async (session, cancel) => await session.WatchAsync(settings.Text("path"), cancel));
        await Console.Out.WriteLineAsync(ReadyLine);
        while (true)
        {
            await Task.WhenAll(sessions.Select(session => session.NextEventAsync(stop)));
            await Console.Out.WriteLineAsync($"{DeliveredPrefix}{BootClock.Now.Ticks}");
        }
    }

    /// <summary>Reconnects all sessions at once, without backoff, as soon as the server has restarted.</summary>
    public static async Task ReturnAsync(Settings settings, CancellationToken stop)
    {
        StormSession[] sessions = await OpenAsync(settings, stop);
        await Console.Out.WriteLineAsync(ReadyLine);
        await Task.WhenAll(sessions.Select(session => session.EndAsync(stop)));
        var server = IPEndPoint.Parse(settings.Text("server"));
        await ServesAsync(server, stop);
        bool[] known = await Task.WhenAll(sessions.Select(session => ComeBackAsync(session, server, settings.Number("session-timeout"), stop)));
        int back = known.Count(static one => one);
        await Console.Out.WriteLineAsync($"{ReturnedPrefix}{back} {known.Length - back} {BootClock.Now.Ticks}");
        await Task.Delay(Timeout.Infinite, stop);
    }

    private static async Task<StormSession[]> OpenAsync(Settings settings, CancellationToken stop)
    {
        var server = IPEndPoint.Parse(settings.Text("server"));
        int timeout = settings.Number("session-timeout");
        StormSession[] sessions = [.. Enumerable.Range(0, settings.Number("count")).Select(static _ => new StormSession())];
        await Parallel.ForEachAsync(sessions, Few(stop), async (session, cancel) => await session.ConnectAsync(server, timeout, cancel));
        return sessions;
    }

    private static ParallelOptions Few(CancellationToken stop) => new() { MaxDegreeOfParallelism = OpeningAtOnce, CancellationToken = stop };

    private static async Task ServesAsync(IPEndPoint server, CancellationToken stop)
    {
        while (true)
        {
            using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            try
            {
                await socket.ConnectAsync(server, stop);
                return;
            }
            catch (SocketException)
            {
                await Task.Delay(5, stop);
            }
        }
    }

    private static async Task<bool> ComeBackAsync(StormSession session, IPEndPoint server, int timeout, CancellationToken stop)
    {
        while (true)
        {
            try
            {
                return await session.ConnectAsync(server, timeout, stop);
            }
            catch (Exception e) when (e is SocketException or EndOfStreamException)
            {
                // The listener's backlog was full. Retry.
                await Task.Delay(50, stop);
            }
        }
    }
}
