using System.Net;
using System.Net.Sockets;
using Coordination.Protocol;

namespace Coordination.Compatibility.Tests.Ensembles;

/// <summary>
/// A proxy for a leader's quorum port that withholds one packet: a learner's acknowledgement of the leader's history. Without it the leader
/// never serves, and the learner stays at the last step of its sync. Later connections are forwarded unchanged.
/// </summary>
internal sealed class WithholdingProxy : IAsyncDisposable
{
    private const int Attempts = 50;
    private readonly Socket _listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly CancellationTokenSource _stopping = new();
    private readonly TaskCompletionSource _withheld = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly int _target;
    private readonly Task _accepting;

    /// <param name="target">The quorum port, on loopback.</param>
    public WithholdingProxy(int target)
    {
        _target = target;
        _listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        _listener.Listen();
        Port = ((IPEndPoint)_listener.LocalEndPoint!).Port;
        _accepting = AcceptAsync();
    }

    /// <summary>The port that learners must use as the leader's quorum port.</summary>
    public int Port { get; }

    /// <summary>Completes when a learner has acknowledged a history.</summary>
    public Task Withheld => _withheld.Task;

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        _listener.Dispose();
        await _accepting;
        _stopping.Dispose();
    }

    private async Task AcceptAsync()
    {
        List<Task> carrying = [];
        try
        {
            while (true)
                carrying.Add(CarryAsync(await _listener.AcceptAsync(_stopping.Token)));
        }
        catch (Exception e) when (e is OperationCanceledException or SocketException or ObjectDisposedException)
        {
            await Task.WhenAll(carrying);
        }
    }

    private async Task CarryAsync(Socket learner)
    {
        using Socket near = learner;
        using CancellationTokenSource over = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
        try
        {
            using Socket leader = await ReachAsync(over.Token);
            Task down = PumpAsync(leader, learner, static bytes => bytes, over.Token);
            Task up = PumpAsync(learner, leader, _withheld.Task.IsCompleted ? static bytes => bytes : new Gate(_withheld).Pass, over.Token);
            await await Task.WhenAny(down, up);
            await over.CancelAsync();
            await Task.WhenAll(down, up);
        }
        catch (Exception e) when (e is OperationCanceledException or SocketException)
        {
            // One side closed the connection, or the proxy was disposed.
        }
    }

    /// <summary>
    /// Retries the connection, because the leader may not be listening yet. A learner would retry by itself, but the proxy has already
    /// accepted it. If disconnected, it would start another election, which the leader ignores until initLimit.
    /// </summary>
    private async Task<Socket> ReachAsync(CancellationToken cancellationToken)
    {
        for (int attempt = 1; ; attempt++)
        {
            Socket leader = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            try
            {
                await leader.ConnectAsync(IPAddress.Loopback, _target, cancellationToken);
                return leader;
            }
            catch (Exception e)
            {
                leader.Dispose();
                if (e is not SocketException || attempt == Attempts)
                    throw;
            }

            await Task.Delay(100, cancellationToken);
        }
    }

    private static async Task PumpAsync(Socket from, Socket to, Func<Memory<byte>, Memory<byte>> pass, CancellationToken cancellationToken)
    {
        byte[] buffer = new byte[64 * 1024];
        while (await from.ReceiveAsync(buffer, cancellationToken) is > 0 and int count)
            await to.SendAsync(pass(buffer.AsMemory(0, count)), cancellationToken);
    }

    /// <summary>
    /// Parses the packets of one connection. They are never split, because a learner writes each early packet in one call.
    /// </summary>
    private sealed class Gate(TaskCompletionSource withheld)
    {
        public Memory<byte> Pass(Memory<byte> bytes)
        {
            if (withheld.Task.IsCompleted)
                return default;

            int passed = 0;
            while (passed < bytes.Length && QuorumPacketReader.TryRead(bytes.Span[passed..], bytes.Length, out QuorumPacketView packet))
            {
                if (packet.Type == QuorumPacketType.Ack && packet.Zxid.Counter == 0)
                {
                    withheld.TrySetResult();
                    return bytes[..passed];
                }

                passed += packet.Length;
            }

            return bytes;
        }
    }
}
