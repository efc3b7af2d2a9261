using System.Diagnostics;
using Coordination.Protocol;
using Coordination.Testing;
using Microsoft.Extensions.Logging.Abstractions;

namespace Coordination.Client.Tests;

/// <summary>Every watch stream must complete and remove its listeners, even if it is stopped while it is still starting.</summary>
public sealed class StreamEndTests
{
    private static readonly ZnodeStat SomeStat = new(1, 1, 0, 0, 0, 0, 0, 0, 0, 0, 1);

    [Fact]
    public async Task Disposing_the_client_ends_a_stream_that_is_waiting_for_the_server()
    {
        var endpoint = new Endpoint(new TaskCompletionSource().Task, static _ => { });
        var client = TestClient.From(new(), new() { Endpoint = endpoint });
        using var views = new Recorder<ZnodeView>(client.Observe("/x"));

        client.Dispose();

        await views.Completion.WaitAsync(Hang.Limit, Cancellation);
    }

    [Fact]
    public async Task A_stream_ends_if_the_client_is_disposed_while_it_opens()
    {
        var endpoint = new Endpoint(Task.CompletedTask, static client => ((CoordinationClient)client).Dispose());
        await using var client = TestClient.From(new(), new() { Endpoint = endpoint });

        using var views = new Recorder<ZnodeView>(client.Observe("/x"));

        await views.Completion.WaitAsync(Hang.Limit, Cancellation);
    }

    [Fact]
    public async Task A_stream_ends_when_the_clients_IO_thread_fails_in_every_iteration()
    {
        await using CoordinationClient client = TestClient.Create("127.0.0.1:1");
        using var views = new Recorder<ZnodeView>(client.Observe("/x"));
        SessionLoop loop = (await client.OperationsAsync(Cancellation)).Loop;

        loop.Post(Fail);

        await views.Completion.WaitAsync(Hang.Limit, Cancellation);

        void Fail()
        {
            loop.Post(Fail);
            throw new InvalidOperationException("This thread has failed.");
        }
    }

    [Fact]
    public async Task A_late_subscriber_of_a_failed_stream_receives_the_error()
    {
        await using CoordinationClient client = TestClient.Create("127.0.0.1:1");
        var watch = new ZnodeWatch(new(await client.OperationsAsync(Cancellation)), "/x", NullLogger.Instance);
        watch.End(new AccessDeniedException("/x"));
        watch.End(null);

        using var late = new Recorder<ZnodeView>(new WatchStream<ZnodeView>(observer =>
        {
            watch.Add(observer, static () => { });
            return System.Reactive.Disposables.Disposable.Empty;
        }));

        await Assert.ThrowsAsync<AccessDeniedException>(() => late.Completion.WaitAsync(Hang.Limit, Cancellation));
    }

    [Fact]
    public async Task A_read_that_completes_after_its_stream_ended_leaves_no_listener()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString);
        var children = new Recorder<ChildrenView>(client.ObserveChildren("/x"));
        using ScriptedServer.Peer peer = await server.AcceptSessionAsync();
        RequestHeader list = (await peer.ReadRequestAsync()).Header;

        children.Dispose();
        await peer.ReplyAsync(list.Xid, ErrorCode.NoNode);
        await peer.ReadRequestAsync();
        SessionLoop loop = (await client.OperationsAsync(Cancellation)).Loop;
        var listeners = new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously);
        loop.Post(() => listeners.SetResult(loop.Watches.Count));

        Assert.Equal(0, await listeners.Task.WaitAsync(Hang.Limit, Cancellation));
    }

    /// <summary>An unneeded recursive watch is harmful: on servers before 3.9, it replaces the other watches on its path.</summary>
    [Fact]
    public async Task An_ObserveTree_subscription_disposed_while_disconnected_sets_no_watch_after_the_reconnect()
    {
        const int Trees = 8;
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString);
        using var states = new Recorder<SessionChange>(client.SessionChanges);
        using var children = new Recorder<ChildrenView>(client.ObserveChildren("/x"));
        ScriptedServer.Peer first = await server.AcceptSessionAsync();
        await first.ReplyAsync((await first.ReadRequestAsync()).Header.Xid, new GetChildren2Response([], SomeStat));
        await children.NextAsync();
        first.Dispose();
        await states.UntilAsync(static change => change.State == SessionState.Suspended);

        using Activity test = new Activity("test").Start();
        using var asked = new CountdownEvent(Trees);
        using (ActivityListener listener = new()
        {
            ShouldListenTo = static source => source.Name == CoordinationDiagnostics.ActivitySourceName,
            Sample = static (ref ActivityCreationOptions<ActivityContext> _) => ActivitySamplingResult.AllData,
            ActivityStarted = span => _ = span.TraceId == test.TraceId && span.OperationName == "coordination.watch" && asked.Signal(),
        })
        {
            ActivitySource.AddActivityListener(listener);
            Recorder<TreeChange>[] trees = [.. Enumerable.Range(0, Trees).Select(_ => new Recorder<TreeChange>(client.ObserveTree("/x")))];
            Assert.True(asked.Wait(Hang.Limit, Cancellation));
            foreach (Recorder<TreeChange> tree in trees)
                tree.Dispose();
        }

        using ScriptedServer.Peer second = await server.AcceptSessionAsync();
        Task reading = client.ExistsAsync("/last", Cancellation).AsTask();
        while (!reading.IsCompleted)
        {
            (RequestHeader header, byte[] body) = await second.ReadRequestAsync();
            Assert.NotEqual(OpCode.AddWatch, header.Type);
            await second.ReplyAsync(header.Xid, ErrorCode.NoNode);
            if (header.Type == OpCode.Exists && ScriptedServer.Peer.Parse<ExistsRequest>(body).Path == "/last")
                await reading;
        }
    }

    private sealed class Endpoint(Task ready, Action<IAsyncDisposable> attached) : ICoordinationEndpoint
    {
        public Task Ready => ready;

        public string ConnectionString => "127.0.0.1:1";

        public bool IsTemporary => false;

        public void EnsureStarted()
        {
        }

        public void Attach(IAsyncDisposable client) => attached(client);
    }
}
