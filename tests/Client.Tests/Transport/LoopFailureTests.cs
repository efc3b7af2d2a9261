using System.Net.Sockets;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.Logging.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Client.Tests;

public sealed class LoopFailureTests : IAsyncLifetime
{
    private readonly FakeLogger _log = new();
    private EmbeddedServer _server = null!;
    private CoordinationClient _client = null!;
    private SessionLoop _loop = null!;
    private SessionInfo _session = null!;

    public async ValueTask InitializeAsync()
    {
        _server = await EmbeddedServer.StartAsync(new() { TimeProvider = new FakeTimeProvider() }, Cancellation);
        _client = TestClient.From(new() { ConnectionString = _server.ConnectionString }, new() { Logger = _log });
        await _client.CreateAsync("/x", cancellationToken: Cancellation);
        _loop = (await _client.OperationsAsync(Cancellation)).Loop;
        _session = _client.Session;
    }

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        await _server.DisposeAsync();
    }

    [Fact]
    public void Wait_that_a_signal_interrupts_ends_like_a_wake_up()
    {
        using var wake = new WakeUp { Select = static (_, _, _, _) => throw new SocketException((int)SocketError.Interrupted) };
        wake.BeginWait();

        wake.Wait(other: null, wantWrite: false, Hang.Limit);

        Assert.False(wake.IsWaiting);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public async Task Client_resumes_its_session_after_consecutive_failures_and_runs_each_action_once(int failures)
    {
        int runs = 0;
        _loop.Post(PostBatch);

        await Eventually.HoldsAsync(() => Volatile.Read(ref runs) >= 2 * failures || _loop.Ended.IsCompleted, () => $"{runs} actions ran");

        await AssertResumedAsync();
        Assert.Equal(2 * failures, runs);

        void PostBatch()
        {
            _loop.Post(() => runs++);
            _loop.Post(static () => throw new InvalidOperationException("Injected."));
            _loop.Post(() =>
            {
                if (++runs < 2 * failures)
                    PostBatch();
            });
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Request_that_always_throws_fails_and_the_client_continues(bool throwsOnWrite)
    {
        var request = new ThrowingRequest(throwsOnWrite);

        _loop.Send(request);

        await Task.WhenAny(request.Failure.Task, _loop.Ended).WaitAsync(Hang.Limit, Cancellation);
        await AssertResumedAsync();
        Assert.Equal(RequestFailure.Unavailable, await request.Failure.Task);
    }

    private async Task AssertResumedAsync()
    {
        Assert.NotNull(await _client.TryGetAsync("/x", Cancellation));
        Assert.Equal(_session.Id, _client.Session.Id);
        Assert.False(_session.Lost.IsCancellationRequested);
        await _log.WaitForAsync("failed unexpectedly. Reconnecting");
        await _log.WaitForAsync("resumed session");
    }

    private sealed class ThrowingRequest(bool throwsOnWrite) : PendingRequest(OpCode.Exists, DisconnectRule.Resend)
    {
        public TaskCompletionSource<RequestFailure> Failure { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override void WriteBody(ref JuteWriter writer)
        {
            new ExistsRequest("/x", false).Write(ref writer);
            if (throwsOnWrite)
                throw new InvalidOperationException("Injected.");
        }

        public override void Complete(in ReplyHeader header, ref JuteReader reader, WatchRegistry watches) =>
            throw new InvalidOperationException("Injected.");

        public override void Fail(RequestFailure failure, string detail) => Failure.SetResult(failure);
    }
}
