using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>The connection breaks after a parent's create has reached the server, and the caller cancels.</summary>
public abstract class UnansweredParentContract : IAsyncLifetime
{
    private IAsyncDisposable _server = null!;
    private FaultProxy _proxy = null!;
    private CoordinationClient _client = null!;
    private CoordinationClient _other = null!;

    public async ValueTask InitializeAsync()
    {
        (_server, string address) = await StartServerAsync();
        _proxy = FaultProxy.Start(address);
        (_client, _other) = (Connect(_proxy.ConnectionString), Connect(address));
        await _client.ConnectAsync();
        await _other.CreateAsync("/locks");
    }

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        await _other.DisposeAsync();
        await _proxy.DisposeAsync();
        await _server.DisposeAsync();
        GC.SuppressFinalize(this);
    }

    [Theory]
    [InlineData(true, false)]
    [InlineData(false, false)]
    [InlineData(true, true)]
    public async Task The_container_is_deleted(bool isLock, bool breaksAgain)
    {
        await InterruptAsync("/locks/a", isLock, breaksAgain);

        await _other.WaitUntilDeletedAsync("/locks/a").AsTask().WaitAsync(Hang.Limit);
    }

    [Fact]
    public async Task An_empty_persistent_znode_at_that_path_stays()
    {
        Znode persistent = await _other.CreateAsync("/locks/a");
        await InterruptAsync("/locks/a", isLock: true);

        await InterruptAsync("/locks/later", isLock: true);
        await _other.WaitUntilDeletedAsync("/locks/later").AsTask().WaitAsync(Hang.Limit);

        Assert.Equal(persistent.Stat.Czxid, (await _other.ExistsAsync("/locks/a"))?.Czxid);
        Assert.Empty((await _other.GetChildrenAsync("/locks/a")).Names);
    }

    /// <summary>Starts a server that gets standard requests, and that scans for empty containers often.</summary>
    protected abstract Task<(IAsyncDisposable Server, string Address)> StartServerAsync();

    private static CoordinationClient Connect(string address) =>
        CoordinationClient.Create(address, static options => (options.SessionTimeout, options.OperationTimeout) = (Hang.Limit, Hang.Limit));

    /// <param name="breaksAgain">Whether the client's first transaction after that is lost too.</param>
    private async Task InterruptAsync(string parent, bool isLock, bool breaksAgain = false)
    {
        using CancellationTokenSource caller = new();
        TaskCompletionSource sent = new(TaskCreationOptions.RunContinuationsAsynchronously);
        int connection = 0;
        _proxy.Filter = frame =>
        {
            if (frame.Connection == Volatile.Read(ref connection))
                return FrameVerdict.Drop;
            if (frame is not { Direction: FrameDirection.ToServer, Number: > 1 })
                return FrameVerdict.Forward;

            OpCode type = RawClient.ReadRecord<RequestHeader>(frame.Body.Span).Type;
            if (type == OpCode.Multi && sent.Task.IsCompleted && Interlocked.Exchange(ref breaksAgain, false))
                return FrameVerdict.Cut;
            if (type == OpCode.CreateContainer && RawClient.ReadRecord<CreateRequest>(frame.Body.Span[RequestHeader.Size..]).Path == parent)
            {
                Volatile.Write(ref connection, frame.Connection);
                sent.TrySetResult();
            }

            return FrameVerdict.Forward;
        };

        Task call = isLock
            ? _client.CreateLock(parent).AcquireAsync(cancellationToken: caller.Token).AsTask()
            : _client.CreateAsync(parent + "/b", default, new() { Kind = CreateKind.Ephemeral, CreateParents = true }, caller.Token).AsTask();
        await sent.Task.WaitAsync(Hang.Limit);
        await Eventually.HoldsAsync(async () => await _other.ExistsAsync(parent) is not null, () => $"{parent} was not created.");
        await caller.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => call);
        _proxy.CutAll();
        await _client.SyncAsync("/");
    }
}
