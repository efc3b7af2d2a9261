using System.Buffers.Binary;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.Logging.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Client.Tests;

/// <summary>A proxy in front of a real server imitates a server that closes the connection on an unknown operation.</summary>
public sealed class ClosingServerTests : IAsyncLifetime
{
    private const int Tries = 3;
    private const int TriesOfCreate = 10;

    private readonly CancellationTokenSource _limit = new(Hang.Limit);
    private readonly FakeLogger _log = new();
    private EmbeddedServer _server = null!;
    private FaultProxy _proxy = null!;
    private int _closed;

    private CancellationToken Cancellation => _limit.Token;

    public async ValueTask InitializeAsync()
    {
        _server = await EmbeddedServer.StartAsync(new() { TimeProvider = new FakeTimeProvider(), Configure = static options => options.ExtendedTypes = true });
        _proxy = FaultProxy.Start(_server.ConnectionString);
    }

    public async ValueTask DisposeAsync()
    {
        await _proxy.DisposeAsync();
        await _server.DisposeAsync();
        _limit.Dispose();
    }

    [Theory]
    [InlineData("", false)]
    [InlineData("/app", false)]
    [InlineData("/app", true)]
    public async Task Lock_works_on_a_server_without_container_znodes(string chroot, bool endsSession)
    {
        await using CoordinationClient client = Connect(OpCode.CreateContainer, chroot, endsSession);

        await using (await client.CreateLock("/locks/a").AcquireAsync(cancellationToken: Cancellation))
            Assert.Single((await client.GetChildrenAsync("/locks/a", Cancellation)).Names);
        await client.CreateAsync("/other/b", default, new() { Kind = CreateKind.Ephemeral, CreateParents = true }, Cancellation);

        Assert.Equal(Tries, _closed);
        await _log.WaitForAsync("does not support CreateContainer");
    }

    [Fact]
    public async Task Lock_throws_ServerTooOldException_on_a_server_without_create2()
    {
        await using CoordinationClient client = Connect(OpCode.Create2);

        await Assert.ThrowsAsync<ServerTooOldException>(async () => await client.CreateLock("/a").AcquireAsync(cancellationToken: Cancellation));

        Assert.Equal(TriesOfCreate, _closed);
    }

    [Fact]
    public async Task Batched_read_falls_back_to_single_reads_if_the_server_lacks_MultiRead()
    {
        await using CoordinationClient client = Connect(OpCode.MultiRead);

        IReadOnlyList<Znode?> read = await client.GetManyAsync(["/", "/missing"], Cancellation);

        Assert.Equal([true, false], read.Select(static znode => znode is not null));
    }

    [Fact]
    public async Task Tree_watch_falls_back_to_one_watch_per_znode_if_the_server_lacks_AddWatch()
    {
        await using CoordinationClient client = Connect(OpCode.AddWatch);
        using var changes = new Recorder<TreeChange>(client.ObserveTree("/tree"));
        await changes.UntilAsync(static change => change.Kind == TreeChangeKind.Initialized).WaitAsync(Cancellation);

        await client.CreateOrSetAsync("/tree/a", "x", Cancellation);

        await changes.UntilAsync(static change => change.Path.Value == "/tree/a").WaitAsync(Cancellation);
        Assert.Equal(Tries, _closed);
    }

    [Theory]
    [InlineData(OpCode.SetWatches)]
    [InlineData(OpCode.SetWatches2)]
    public async Task Watches_survive_a_reconnect_to_a_server_without_SetWatches(OpCode unknown)
    {
        await using CoordinationClient client = Connect(unknown);
        await using CoordinationClient writer = TestClient.Create(_server.ConnectionString);
        IObservable<object> stream = unknown == OpCode.SetWatches ? client.Observe("/a") : client.ObserveTree("/a");
        using var seen = new Recorder<object>(stream);
        await seen.NextAsync();

        _proxy.CutAll();
        await seen.UntilAsync(static item => item is ZnodeView { Freshness: Freshness.Resynced } or TreeChange { Kind: TreeChangeKind.Resynced })
            .WaitAsync(Cancellation);
        await writer.CreateAsync("/a", cancellationToken: Cancellation);

        await seen.UntilAsync(static item => item is ZnodeView { Current: not null } or TreeChange { Kind: TreeChangeKind.Created })
            .WaitAsync(Cancellation);
        Assert.Equal(Tries, _closed);
    }

    [Fact]
    public async Task The_client_stops_sending_RemoveWatches_to_a_server_that_does_not_support_it()
    {
        await using CoordinationClient client = Connect(OpCode.RemoveWatches);

        for (int i = 0; i < 2 * Tries; i++)
        {
            using (var views = new Recorder<ZnodeView>(client.Observe($"/a{i}")))
                await views.NextAsync();
            await client.ExistsAsync("/", Cancellation);
        }

        Assert.Equal(Tries, _closed);
    }

    [Theory]
    [InlineData(OpCode.WhoAmI)]
    [InlineData(OpCode.GetEphemerals)]
    [InlineData(OpCode.GetAllChildrenNumber)]
    public async Task Unsupported_read_without_a_fallback_throws_ServerTooOldException(OpCode unknown)
    {
        await using CoordinationClient client = Connect(unknown);

        await Assert.ThrowsAsync<ServerTooOldException>(() => unknown switch
        {
            OpCode.WhoAmI => client.WhoAmIAsync(Cancellation).AsTask(),
            OpCode.GetEphemerals => client.GetEphemeralsAsync(cancellationToken: Cancellation).AsTask(),
            _ => (Task)client.CountDescendantsAsync("/", Cancellation).AsTask(),
        });
    }

    [Theory]
    [InlineData(OpCode.CreateContainer)]
    [InlineData(OpCode.CreateTtl)]
    [InlineData(OpCode.Multi)]
    public async Task Unsupported_write_has_an_unknown_outcome_at_first_and_then_fails_as_unimplemented(OpCode unknown)
    {
        await using CoordinationClient client = Connect(unknown);
        CreateOptions options = unknown == OpCode.CreateTtl
            ? new() { TimeToLive = TimeSpan.FromHours(1) }
            : new() { Kind = CreateKind.Container };

        for (int i = 0; i < Tries; i++)
        {
            OutcomeUnknownException lost = await Assert.ThrowsAsync<OutcomeUnknownException>(WriteAsync);
            Assert.Contains("may not support", lost.Message, StringComparison.Ordinal);
        }

        Assert.Equal(ErrorCode.Unimplemented, (await Assert.ThrowsAnyAsync<CoordinationException>(WriteAsync)).Code);

        Task WriteAsync() => unknown == OpCode.Multi
            ? client.BeginTransaction().Create("/a", default, options).TryCommitAsync(Cancellation).AsTask()
            : client.CreateAsync("/a", default, options, Cancellation).AsTask();
    }

    [Fact]
    public async Task Operation_that_once_succeeded_is_not_marked_unsupported_after_disconnects()
    {
        await using CoordinationClient client = Connect(OpCode.Create2);
        Func<ProxiedFrame, FrameVerdict>? cutting = _proxy.Filter;
        _proxy.Filter = static _ => FrameVerdict.Forward;
        await client.CreateAsync("/a", cancellationToken: Cancellation);

        _proxy.Filter = cutting;
        for (int i = 0; i <= TriesOfCreate; i++)
            await Assert.ThrowsAsync<OutcomeUnknownException>(async () => await client.CreateAsync("/b", cancellationToken: Cancellation));
        _proxy.Filter = static _ => FrameVerdict.Forward;

        Assert.Equal("/b", (await client.CreateAsync("/b", cancellationToken: Cancellation)).Path.Value);
    }

    private CoordinationClient Connect(OpCode unknown, string chroot = "", bool endsSession = false)
    {
        var client = TestClient.From(
            new() { ConnectionString = _proxy.ConnectionString + chroot }, new() { Logger = _log });
        int closing = 0;
        _proxy.Filter = frame =>
        {
            // A server that is closing a connection reads no further requests from it. They can reach the proxy after the next connection's.
            if (frame.Direction == FrameDirection.ToServer && frame.Connection <= Volatile.Read(ref closing))
                return FrameVerdict.Drop;
            if (frame.Direction != FrameDirection.ToServer || frame.Number == 1
                || (OpCode)BinaryPrimitives.ReadInt32BigEndian(frame.Body.Span[sizeof(int)..]) != unknown)
            {
                return FrameVerdict.Forward;
            }

            Interlocked.Increment(ref _closed);
            if (!endsSession)
                return FrameVerdict.Cut;

            // A server also closes the connection when it closes the session.
            Volatile.Write(ref closing, frame.Connection);
            _ = _server.ExpireSessionAsync(client.Session.Id, CancellationToken.None).AsTask();
            return FrameVerdict.Drop;
        };
        return client;
    }
}
