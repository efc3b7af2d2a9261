using System.Collections.Concurrent;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>A server, a client whose traffic is recorded, and a second client that connects directly.</summary>
internal sealed class RequestLog : IAsyncDisposable
{
    private long _responseBytes;

    private RequestLog(EmbeddedServer server, string chroot)
    {
        Server = server;
        Proxy = FaultProxy.Start(server.ConnectionString);
        Proxy.Filter = Record;
        Client = FrozenTime.CreateClient(Proxy.ConnectionString + chroot);
        Other = FrozenTime.CreateClient(server.ConnectionString);
    }

    public EmbeddedServer Server { get; }

    public FaultProxy Proxy { get; }

    public CoordinationClient Client { get; }

    public CoordinationClient Other { get; }

    /// <summary>The types of the requests that <see cref="Client"/> sent, excluding pings and multi requests.</summary>
    public ConcurrentQueue<OpCode> Requests { get; } = new();

    /// <summary>The server paths of the recorded <c>exists</c> requests.</summary>
    public ConcurrentQueue<string> StatReads { get; } = new();

    /// <summary>The server paths of the recorded <c>getData</c> requests that set a watch.</summary>
    public ConcurrentQueue<string> Watches { get; } = new();

    /// <summary>The server paths of the other <c>getData</c> requests.</summary>
    public ConcurrentQueue<string> DataReads { get; } = new();

    public long ResponseBytes => Interlocked.Read(ref _responseBytes);

    public static async Task<RequestLog> StartAsync(string chroot = "", bool isStandard = false)
    {
        var log = new RequestLog(await FrozenTime.StartLockServerAsync(isStandard), chroot);
        await log.Client.ConnectAsync();
        return log;
    }

    /// <summary>Waits until each of <see cref="Client"/>'s callers at a path has received its znode and joined the client's queue.</summary>
    public Task UntilJoinedAsync(ZnodePath path, ContenderKind kind)
    {
        LocalWaiter probe = PerClient<LocalQueues>.Of(Client).Enter(path, kind);
        probe.Leave();
        LocalQueue queue = probe.Queue;
        return Eventually.HoldsAsync(() => queue.Joined == queue.Users, () => $"{queue.Joined} of {queue.Users} callers have joined {path}.");
    }

    public async ValueTask DisposeAsync()
    {
        await Client.DisposeAsync();
        await Other.DisposeAsync();
        await Proxy.DisposeAsync();
        await Server.DisposeAsync();
    }

    private FrameVerdict Record(ProxiedFrame frame)
    {
        if (frame.Direction == FrameDirection.ToClient)
            Interlocked.Add(ref _responseBytes, frame.Body.Length);
        else if (frame.Number > 1 && RawClient.ReadRecord<RequestHeader>(frame.Body.Span).Type is not (OpCode.Ping or OpCode.Multi) and var type)
            Record(type, frame.Body.Span[RequestHeader.Size..]);
        return FrameVerdict.Forward;
    }

    private void Record(OpCode type, ReadOnlySpan<byte> body)
    {
        if (type == OpCode.Exists)
            StatReads.Enqueue(RawClient.ReadRecord<ExistsRequest>(body).Path);
        if (type == OpCode.GetData && RawClient.ReadRecord<GetDataRequest>(body) is var read)
            (read.Watch ? Watches : DataReads).Enqueue(read.Path);
        Requests.Enqueue(type);
    }
}
