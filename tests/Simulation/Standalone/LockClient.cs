using System.Net;
using Coordination.Protocol;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Persistence;

namespace Coordination.Simulation.Standalone;

/// <summary>A client of a <see cref="StandaloneServer"/> that repeatedly acquires and releases one lock.</summary>
internal sealed class LockClient
{
    /// <summary>The maximum number of clients that contend for the lock.</summary>
    public const int MaxCount = 4;

    private const string Parent = "/lock";

    // The longest wait for a reply, in microseconds: the commit delay, timer rounding, and one fsync for each client.
    private const int ReplyLimit = ((CommitDelay.MaxDelay + 1) * 1000) + (MaxCount * StandaloneServer.MaxSyncTime);

    private readonly StandaloneServer _server;
    private readonly Queue<LockClient> _queue;
    private readonly RandomSource _random;
    private readonly ClientLink _link;
    private Action? _onReply;
    private int _xid;
    private int _replies;

    /// <summary>Connects and starts to contend for the lock.</summary>
    /// <param name="server">The server.</param>
    /// <param name="number">Makes the name of the client's znode unique.</param>
    /// <param name="queue">The clients that wait for the lock, in order. Real clients would use watches instead.</param>
    /// <param name="random">Chooses the network delays and how long the lock is held.</param>
    public LockClient(StandaloneServer server, int number, Queue<LockClient> queue, RandomSource random)
    {
        (_server, _queue, _random) = (server, queue, random);
        _link = new ClientLink(number, new IPEndPoint(IPAddress.Loopback, 40_000)) { Owner = this };
        server.RunIteration(replica => replica.Accept(_link));
        Send(null, new ConnectRequest(0, 0, 40_000, 0, new byte[16], false), () =>
            Send(OpCode.Create, new CreateRequest(Parent, [], Acl.Open, CreateMode.Persistent), Enqueue));
    }

    /// <summary>The highest zxid in any reply.</summary>
    public Zxid Seen { get; private set; }

    private string Path => $"{Parent}/{_link.Id}";

    /// <summary>Reads a reply, and checks that it exposes no transaction that is not yet durable.</summary>
    public void Receive()
    {
        if (_link.Output.Length == 0)
            return;

        if (_xid > 0)
        {
            var reader = new JuteReader(_link.Output.WrittenSpan[sizeof(int)..]);
            ReplyHeader header = ReplyHeader.Read(ref reader);
            Seen = new Zxid(header.Zxid);
            if (header.Xid != _xid || (header.Error != ErrorCode.Ok && _xid > 1))
                throw new ViolationException("D1", $"request {_xid} of client {_link.Id} got the unexpected reply {header}");
            if (Seen > _server.Durable)
                throw new ViolationException("Z5", $"a reply shows {Seen}, but the log is durable only up to {_server.Durable}");
        }

        _link.Output.Clear();
        _replies++;
        Action next = _onReply!;
        _onReply = null;
        next();
    }

    private void Enqueue() => Send(OpCode.Create, new CreateRequest(Path, [], Acl.Open, CreateMode.Ephemeral), () =>
    {
        _queue.Enqueue(this);
        if (_queue.Count == 1)
            Hold();
    });

    // Usually release the lock quickly, so that the delete shares an fsync with the waiter's create that CommitDelay is holding back.
    // Sometimes keep the lock until that delay has expired.
    private void Hold() => _server.Later(_random.NextBool(900) ? _random.Below(300) : _random.Below(20_000), () =>
        Send(OpCode.Delete, new DeleteRequest(Path, -1), () =>
        {
            _queue.Dequeue();
            if (_queue.TryPeek(out LockClient? next))
                next.Hold();
            Enqueue();
        }));

    private void Send<T>(OpCode? code, T record, Action onReply)
        where T : IJuteRecord<T>
    {
        using FrameBuffer buffer = new();
        var writer = new JuteWriter(buffer);
        if (code is { } operation)
            new RequestHeader(++_xid, operation).Write(ref writer);
        record.Write(ref writer);
        writer.Flush();
        byte[] frame = buffer.WrittenSpan.ToArray();
        _onReply = onReply;
        _server.Later(_random.Between(10, 60), () =>
        {
            int replies = _replies;
            _server.RunIteration(replica => replica.Receive(_link, frame));
            _server.Later(ReplyLimit, () =>
            {
                if (_replies == replies)
                    throw new ViolationException("L3", $"client {_link.Id} has waited {ReplyLimit} µs for a reply");
            });
        });
    }
}
