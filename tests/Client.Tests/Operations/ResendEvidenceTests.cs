using System.Diagnostics.Metrics;
using Coordination.Protocol;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace Coordination.Client.Tests;

/// <summary>What the client must learn before and after a write so that it can resend the write.</summary>
public sealed class ResendEvidenceTests : IAsyncDisposable
{
    private readonly ScriptedServer _server = new();
    private readonly ObservedTimeProvider _clock = new();
    private readonly ServiceProvider _services = new ServiceCollection().AddMetrics().BuildServiceProvider();
    private readonly CoordinationClient _client;

    public ResendEvidenceTests() => _client = TestClient.From(new() { ConnectionString = _server.ConnectionString }, new() { MeterFactory = Meters }, _clock);

    private IMeterFactory Meters => _services.GetRequiredService<IMeterFactory>();

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        await _server.DisposeAsync();
        await _services.DisposeAsync();
    }

    [Fact]
    public async Task A_first_write_is_sent_even_if_the_response_before_it_has_no_zxid()
    {
        Task<bool> deleting = _client.DeleteAsync("/y", 0, cancellationToken: Cancellation).AsTask();
        using ScriptedServer.Peer peer = await _server.AcceptSessionAsync();
        await peer.ReplyAsync(await peer.ExpectAsync(OpCode.Exists), ErrorCode.ThrottledOp, zxid: -1);
        await peer.ReplyAsync(await peer.ExpectAsync(OpCode.Delete), ErrorCode.Ok);

        Assert.True(await deleting);
    }

    [Fact]
    public async Task A_ping_response_proves_that_a_znode_is_older_than_an_idle_clients_write()
    {
        Task<bool> deleting;
        using (ScriptedServer.Peer first = await ConnectAsync())
        {
            _clock.Advance(ClientSession.HeartbeatIntervalFor(_client.Session.Timeout));
            await first.ReadFrameAsync();
            await first.ReplyAsync(WellKnownXid.Ping, ErrorCode.Ok, zxid: 9);

            // Once this read is answered, the client has processed the ping response too.
            Task reading = _client.ExistsAsync("/x", Cancellation).AsTask();
            await first.ReplyAsync(await first.ExpectAsync(OpCode.Exists), ErrorCode.NoNode, zxid: -1);
            await reading;
            deleting = _client.DeleteAsync("/y", 0, cancellationToken: Cancellation).AsTask();
            await first.ExpectAsync(OpCode.Delete);
        }

        using ScriptedServer.Peer peer = await BeginCheckAsync(new() { Czxid = 9 });
        await peer.ReplyAsync(await peer.ExpectAsync(OpCode.Delete), ErrorCode.Ok);

        Assert.True(await deleting);
    }

    [Fact]
    public async Task A_write_is_not_resent_before_the_later_writes_were_checked()
    {
        Task[] writing;
        using (ScriptedServer.Peer first = await ConnectAsync())
        {
            writing = [_client.SetAsync("/y", default, 1, Cancellation).AsTask(), _client.SetAsync("/y", default, 0, Cancellation).AsTask()];
            await first.ExpectAsync(OpCode.SetData);
            await first.ExpectAsync(OpCode.SetData);
        }

        ZnodeStat stat = new() { Czxid = 1, Mzxid = 2, Version = 1 };
        using (ScriptedServer.Peer interrupted = await BeginCheckAsync(stat))
            await interrupted.ExpectAsync(OpCode.Exists);
        using ScriptedServer.Peer peer = await BeginCheckAsync(stat);
        await peer.ReplyAsync(await peer.ExpectAsync(OpCode.Exists), new ExistsResponse(stat));

        foreach (Task write in writing)
            await Assert.ThrowsAsync<OutcomeUnknownException>(() => write.WaitAsync(Hang.Limit, Cancellation));
    }

    [Fact]
    public async Task A_later_write_is_checked_even_if_it_is_canceled_while_the_client_handles_the_disconnect()
    {
        // The client counts the create's unknown outcome before it reaches the two sets.
        using var cancel = new CancellationTokenSource();
        using MeterListener listener = new();
        listener.InstrumentPublished = (instrument, to) =>
        {
            if (ReferenceEquals(instrument.Meter.Scope, Meters) && instrument.Name == "coordination.client.outcomes.unknown")
                to.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<long>((_, _, _, _) => cancel.Cancel());
        listener.Start();
        Task creating, rejected, canceled;
        using (ScriptedServer.Peer first = await ConnectAsync())
        {
            creating = _client.CreateAsync("/z", cancellationToken: Cancellation).AsTask();
            await first.ExpectAsync(OpCode.Create2);
            (rejected, canceled) = (_client.SetAsync("/y", default, 1, Cancellation).AsTask(), _client.SetAsync("/y", default, 0, cancel.Token).AsTask());
            await first.ExpectAsync(OpCode.SetData);
            await first.ExpectAsync(OpCode.SetData);
        }

        ZnodeStat stat = new() { Czxid = 1, Mzxid = 2, Version = 1 };
        using ScriptedServer.Peer peer = await BeginCheckAsync(stat);
        await peer.ReplyAsync(await peer.ExpectAsync(OpCode.Exists), new ExistsResponse(stat));

        await Assert.ThrowsAsync<OutcomeUnknownException>(() => creating);
        await Assert.ThrowsAsync<OutcomeUnknownException>(() => rejected.WaitAsync(Hang.Limit, Cancellation));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => canceled);
    }

    private async Task<ScriptedServer.Peer> ConnectAsync()
    {
        Task reading = _client.ExistsAsync("/x", Cancellation).AsTask();
        ScriptedServer.Peer peer = await _server.AcceptSessionAsync();
        await peer.ReplyAsync(await peer.ExpectAsync(OpCode.Exists), ErrorCode.NoNode);
        await reading;
        return peer;
    }

    private async Task<ScriptedServer.Peer> BeginCheckAsync(ZnodeStat stat)
    {
        ScriptedServer.Peer peer = await _server.AcceptSessionAsync();
        await peer.ReplyAsync(await peer.ExpectAsync(OpCode.Multi), ErrorCode.Ok);
        await peer.ReplyAsync(await peer.ExpectAsync(OpCode.Exists), new ExistsResponse(stat));
        return peer;
    }
}
