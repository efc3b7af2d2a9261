using System.Diagnostics.Metrics;
using Coordination.Protocol;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace Coordination.Client.Tests;

public sealed class ClientGaugeTests : IDisposable
{
    private readonly ServiceProvider _services = new ServiceCollection().AddMetrics().BuildServiceProvider();
    private readonly MeterListener _listener = new();
    private readonly Dictionary<string, double> _read = [];
    private readonly Dictionary<string, long> _counted = [];

    public ClientGaugeTests()
    {
        IMeterFactory factory = Factory;
        _listener.InstrumentPublished = (instrument, listener) =>
        {
            if (ReferenceEquals(instrument.Meter.Scope, factory))
                listener.EnableMeasurementEvents(instrument);
        };
        _listener.SetMeasurementEventCallback<int>((instrument, value, tags, _) => Read(instrument, value, tags));
        _listener.SetMeasurementEventCallback<double>((instrument, value, tags, _) => Read(instrument, value, tags));
        _listener.SetMeasurementEventCallback<long>((instrument, value, _, _) =>
        {
            lock (_counted)
                _counted[instrument.Name] = _counted.GetValueOrDefault(instrument.Name) + value;
        });
        _listener.Start();
    }

    private IMeterFactory Factory => _services.GetRequiredService<IMeterFactory>();

    public void Dispose()
    {
        _listener.Dispose();
        _services.Dispose();
    }

    [Fact]
    public async Task Gauges_report_the_session_state_remaining_time_and_watch_count_until_disposal()
    {
        var clock = new ObservedTimeProvider();
        await using var server = new ScriptedServer();
        await using (var client = TestClient.From(
            new() { ConnectionString = server.ConnectionString }, new() { MeterFactory = Factory, Name = "audit" }, clock))
        {
            Assert.Equal(["connecting"], StatesNow());
            Assert.DoesNotContain("coordination.client.session.remaining audit", _read.Keys);

            Task connecting = client.ConnectAsync(Cancellation).AsTask();
            using ScriptedServer.Peer peer = await server.AcceptSessionAsync(timeout: 60_000);
            await connecting;
            using var views = new Recorder<ZnodeView>(client.Observe("/x"));
            await peer.ReplyAsync((await peer.ReadRequestAsync()).Header.Xid, new GetDataResponse([], new ZnodeStat(1, 1, 0, 0, 0, 0, 0, 0, 0, 0, 1)));
            await views.NextAsync();
            clock.Advance(TimeSpan.FromSeconds(10));

            Assert.Equal(["connected"], StatesNow());
            Assert.Equal(35, _read["coordination.client.session.remaining audit"]);
            Assert.Equal(1, _read["coordination.client.watches audit"]);
        }

        Assert.Empty(StatesNow());
        Assert.DoesNotContain("coordination.client.watches audit", _read.Keys);
    }

    [Fact]
    public async Task A_lost_heartbeat_response_is_not_counted_as_an_unknown_outcome()
    {
        await using var server = new ScriptedServer();
        await using var client = TestClient.From(new() { ConnectionString = server.ConnectionString }, new() { MeterFactory = Factory });
        Task<ZnodeStat> writing;
        using (client.HoldSession())
        {
            // Because of HoldSession, the client sends a heartbeat that needs a quorum as soon as it reconnects.
            Task connecting = client.ConnectAsync(Cancellation).AsTask();
            (await server.AcceptSessionAsync()).Dispose();
            await connecting;
            using (ScriptedServer.Peer second = await server.AcceptSessionAsync())
                Assert.Equal(OpCode.Multi, (await second.ReadRequestAsync()).Header.Type);
            using ScriptedServer.Peer third = await server.AcceptSessionAsync();
            Assert.Equal(OpCode.Multi, (await third.ReadRequestAsync()).Header.Type);
            Assert.Equal(0, Counted("coordination.client.outcomes.unknown"));

            writing = client.SetAsync("/x", default, cancellationToken: Cancellation).AsTask();
            Assert.Equal(OpCode.SetData, (await third.ReadRequestAsync()).Header.Type);
        }

        await Assert.ThrowsAsync<OutcomeUnknownException>(() => writing);
        Assert.Equal(1, Counted("coordination.client.outcomes.unknown"));
    }

    private string[] StatesNow()
    {
        _read.Clear();
        _listener.RecordObservableInstruments();
        const string Prefix = "coordination.client.session.state audit ";
        return
        [
            .. _read
                .Where(static pair => pair.Value == 1 && pair.Key.StartsWith(Prefix, StringComparison.Ordinal))
                .Select(static pair => pair.Key[Prefix.Length..]),
        ];
    }

    private long Counted(string name)
    {
        lock (_counted)
            return _counted.GetValueOrDefault(name);
    }

    private void Read(Instrument instrument, double value, ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        if (instrument.IsObservable)
            _read[string.Join(' ', [instrument.Name, .. tags.ToArray().Select(static tag => tag.Value)])] = value;
    }
}
