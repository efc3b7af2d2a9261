using System.Net.Sockets;
using Coordination.Server.Slow.Tests;
using Coordination.Server.Tests.Network.Tls;
using Coordination.Testing;

namespace Coordination.Server.Tests.Security;

/// <summary>A server that shares its process with an application whose work keeps the thread pool's queue long.</summary>
[Collection(nameof(Exclusive))]
public sealed class BusyPoolTests : IDisposable
{
    private const int Clients = 1920;
    private const int JobsPerThread = 250;

    private volatile bool _hasEnded;
    private int _rounds;

    public void Dispose() => _hasEnded = true;

    [Fact]
    public async Task A_burst_of_clients_within_the_limits_waits_only_a_few_times_for_the_queue()
    {
        LinuxOnly.Require();
        await using TlsFixture fixture = await TlsFixture.StartAsync(static (options, _) =>
        {
            options.Tls.OnClientPort = true;
            options.MaxConnectionsPerAddress = 0;
        });
        QueueRound();

        int rounds = await Task.Factory.StartNew(
            () => AskAll(fixture), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

        // One wait for every 64 connections would take 30 rounds.
        Assert.InRange(rounds, 0, 15);
    }

    /// <summary>Uses blocking sockets, so that the clients do not depend on the thread pool.</summary>
    /// <returns>How often the queue was worked off between the last request and the last answer.</returns>
    private int AskAll(TlsFixture fixture)
    {
        Socket[] sockets = [.. Enumerable.Range(0, Clients).Select(static _ => new Socket(SocketType.Stream, ProtocolType.Tcp))];
        try
        {
            foreach (Socket socket in sockets)
            {
                socket.ReceiveTimeout = (int)Hang.Limit.TotalMilliseconds;
                socket.Connect(fixture.Server.Endpoint);
                socket.Send("isro"u8);
            }

            int first = Volatile.Read(ref _rounds);
            Assert.All(sockets, static socket => Assert.Equal(2, socket.Receive(new byte[2])));
            return Volatile.Read(ref _rounds) - first;
        }
        finally
        {
            _hasEnded = true;
            Array.ForEach(sockets, static socket => socket.Dispose());
        }
    }

    private void QueueRound()
    {
        if (_hasEnded)
            return;

        Interlocked.Increment(ref _rounds);
        for (int i = JobsPerThread * ThreadPool.ThreadCount; i > 0; i--)
            ThreadPool.QueueUserWorkItem(static _ => Thread.Sleep(1));
        ThreadPool.QueueUserWorkItem(_ => QueueRound());
    }
}
