using System.Diagnostics;
using System.Diagnostics.Metrics;
using Coordination.Protocol;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace Coordination.Client.Tests;

/// <summary>The client tolerates metric and activity listeners that throw, although they run on its I/O thread.</summary>
public sealed class BrokenListenerTests
{
    private static readonly ZnodeStat SomeStat = new(1, 1, 0, 0, 0, 0, 0, 0, 0, 0, 1);

    [Fact]
    public async Task A_client_recovers_from_a_lost_session_when_the_meter_listener_throws()
    {
        await using ServiceProvider meters = new ServiceCollection().AddMetrics().BuildServiceProvider();
        var factory = meters.GetRequiredService<IMeterFactory>();
        using MeterListener listener = new();
        listener.InstrumentPublished = (instrument, to) =>
        {
            if (ReferenceEquals(instrument.Meter.Scope, factory))
                to.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<long>(static (_, _, _, _) => throw new InvalidOperationException("This listener is broken."));
        listener.SetMeasurementEventCallback<double>(static (_, _, _, _) => throw new InvalidOperationException("This listener is broken."));
        listener.Start();
        await using var server = new ScriptedServer();
        await using var client = TestClient.From(new() { ConnectionString = server.ConnectionString }, new() { MeterFactory = factory });
        Task<SessionInfo> connecting = client.ConnectAsync(Cancellation).AsTask();
        using (await server.AcceptSessionAsync(id: 77))
            await connecting;

        using ScriptedServer.Peer refusing = await server.AcceptSessionAsync(id: 0, timeout: 0);
        using ScriptedServer.Peer granting = await server.AcceptSessionAsync(id: 78);
        Task<Znode?> reading = client.TryGetAsync("/x", Cancellation).AsTask();
        await granting.ReplyAsync((await granting.ReadRequestAsync()).Header.Xid, new GetDataResponse([1], SomeStat));

        Assert.Equal([1], (await reading)!.Data.ToArray());
        Assert.Equal(78, client.Session.Id);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_call_succeeds_when_the_activity_listener_throws(bool atStart)
    {
        using Activity test = new Activity("test").Start();
        void ThrowIfFromLibrary(Activity span, bool isStart)
        {
            if (span.TraceId == test.TraceId && isStart == atStart)
                throw new InvalidOperationException("This listener is broken.");
        }

        using ActivityListener listener = new()
        {
            ShouldListenTo = static source => source.Name == CoordinationDiagnostics.ActivitySourceName,
            Sample = static (ref ActivityCreationOptions<ActivityContext> _) => ActivitySamplingResult.AllData,
            ActivityStarted = span => ThrowIfFromLibrary(span, isStart: true),
            ActivityStopped = span => ThrowIfFromLibrary(span, isStart: false),
        };
        ActivitySource.AddActivityListener(listener);
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString);
        Task<Znode?> reading = client.TryGetAsync("/x", Cancellation).AsTask();
        using ScriptedServer.Peer peer = await server.AcceptSessionAsync();
        await peer.ReplyAsync((await peer.ReadRequestAsync()).Header.Xid, new GetDataResponse([1], SomeStat));

        Assert.Equal([1], (await reading)!.Data.ToArray());
    }
}
