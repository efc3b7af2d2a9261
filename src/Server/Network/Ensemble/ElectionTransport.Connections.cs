using System.Net.Sockets;
using Coordination.Protocol;
using Coordination.Server.Threading;

namespace Coordination.Server.Network.Ensemble;

/// <content>Performs the actions of <see cref="ElectionLinks"/>, and runs each connection's reader and writer.</content>
internal sealed partial class ElectionTransport
{
    // IPPROTO_TCP and TCP_USER_TIMEOUT.
    private const int Tcp = 6;
    private const int TcpUserTimeout = 18;

    /// <summary>
    /// Passes an event to <see cref="ElectionLinks"/> and performs the resulting actions. Reachability is queued under the lock to keep its
    /// order. The other actions name their connection, so they can overlap.
    /// </summary>
    private void Apply<T>(Action<ElectionLinks, T> decide, T argument)
    {
        ElectionLinkAction[] actions;
        bool hasNews = false;
        lock (_lock)
        {
            decide(_links, argument);
            actions = [.. _links.Actions];
            _links.Actions.Clear();
            foreach (ElectionLinkAction action in actions)
            {
                if (action.Kind is ElectionLinkActionKind.Reachable or ElectionLinkActionKind.Unreachable)
                    hasNews |= _inbox.Put(action.Server, action.Kind == ElectionLinkActionKind.Reachable);
            }
        }

        if (hasNews)
            events.Arrived();
        foreach (ElectionLinkAction action in actions)
            Do(action);
    }

    private void Do(ElectionLinkAction action)
    {
        switch (action.Kind)
        {
            case ElectionLinkActionKind.Open:
                Run(() => OpenAsync(action.Server, action.Addresses));
                break;
            case ElectionLinkActionKind.LookAgain:
                Run(() => LookAgainAsync(action.Server, TimeSpan.FromMilliseconds(action.Number)));
                break;
            case ElectionLinkActionKind.Close:
                if (_connections.TryGetValue(action.Number, out ElectionConnection? closing))
                    Release(closing);
                break;
            case ElectionLinkActionKind.Use:
                if (_connections.TryGetValue(action.Number, out ElectionConnection? used))
                    Use(action.Server, used);
                else
                    Apply(static (links, it) => links.Lost(it.Server, it.Number), action);
                break;
            case ElectionLinkActionKind.Write:
                if (_connections.TryGetValue(action.Number, out ElectionConnection? writing))
                    writing.Signal();
                break;
            case ElectionLinkActionKind.Reachable or ElectionLinkActionKind.Unreachable:
            default:
                break;
        }
    }

    private async Task LookAgainAsync(long server, TimeSpan pause)
    {
        await Task.Delay(pause, TimeProvider.System, _stopping.Token).ConfigureAwait(false);
        Apply(static (links, id) => links.LookAgain(id), server);
    }

    private void Use(long server, ElectionConnection connection)
    {
        // Set before the check, so that either CutBlocked finds this connection or the check sees the block.
        connection.Server = server;
        if (options.Gate.Blocks(server))
            Release(connection);
        Run(() => ReadAsync(server, connection));
        Run(() => WriteAsync(server, connection));
    }

    private async Task ReadAsync(long server, ElectionConnection connection)
    {
        try
        {
            while (await connection.ReadAsync(_stopping.Token).ConfigureAwait(false) is { } notification)
            {
                lock (_lock)
                    _links.Heard(server, notification.HeartbeatTimeout > 0);
                if (_inbox.Put(server, notification))
                    events.Arrived();
            }
        }
        catch (Exception e) when (IsOrdinary(e))
        {
            if (e is JuteFormatException)
                events.Refused(connection.Stream.Remote, e.Message);
        }
        finally
        {
            Release(connection);
            Apply(static (links, it) => links.Lost(it.server, it.Number), (server, connection.Number));
        }
    }

    private async Task WriteAsync(long server, ElectionConnection connection)
    {
        try
        {
            while (true)
            {
                while (TryTake(server, connection, out ReadOnlyMemory<byte> message))
                {
                    using TimeLimit limit = Limit(options.HandshakeTimeout);
                    await connection.Stream.WriteAsync(message, limit.Token).ConfigureAwait(false);
                }

                await connection.WaitForMessageAsync(_stopping.Token).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (IsOrdinary(e))
        {
            // The reader then fails and reports the loss.
            Release(connection);
        }
    }

    private bool TryTake(long server, ElectionConnection connection, out ReadOnlyMemory<byte> message)
    {
        lock (_lock)
            return _links.TryTake(server, connection.Number, out message);
    }

    /// <summary>Sets the socket options of an election connection.</summary>
    internal static void Prepare(Socket socket, ElectionTransportOptions options)
    {
        socket.NoDelay = true;
        if (options.KeepAlive)
            socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);

        // Without this limit, TCP retransmits into a partition for 15 minutes with growing delays, and recovers late when it heals.
        if (OperatingSystem.IsLinux())
            socket.SetRawSocketOption(Tcp, TcpUserTimeout, BitConverter.GetBytes((int)options.HandshakeTimeout.TotalMilliseconds));
    }

    private ElectionConnection Adopt(PeerStream stream)
    {
        ElectionConnection connection = new(Interlocked.Increment(ref _lastNumber), stream);
        _connections[connection.Number] = connection;
        return connection;
    }

    private void Release(ElectionConnection connection)
    {
        _connections.TryRemove(connection.Number, out _);
        connection.Dispose();
    }

    private TimeLimit Limit(TimeSpan timeout) => new(timeout, time, _stopping.Token);

    /// <summary>Runs a task that disposal waits for. An unexpected exception stops the server.</summary>
    private void Run(Func<Task> work)
    {
        if (_stopping.IsCancellationRequested)
            return;

        long number = Interlocked.Increment(ref _lastNumber);
        Task task = Task.Run(async () =>
        {
            try
            {
                await work().ConfigureAwait(false);
            }
            catch (Exception e) when (IsOrdinary(e))
            {
                // The transport is stopping.
            }
            catch (Exception e)
            {
                events.Failed(e);
            }
        });
        _work[number] = task;
        _ = task.ContinueWith(_ => _work.TryRemove(number, out Task? _), CancellationToken.None, TaskContinuationOptions.None, TaskScheduler.Default);
    }

    private static bool IsOrdinary(Exception e) =>
        e is IOException or SocketException or JuteFormatException or OperationCanceledException or ObjectDisposedException
            or System.Threading.Channels.ChannelClosedException;
}
