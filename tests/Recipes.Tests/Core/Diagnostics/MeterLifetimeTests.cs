using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Runtime.CompilerServices;
using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Coordination.Recipes.Tests;

/// <summary>When one instrument ends, OpenTelemetry ends the metric for all instruments with its name. So none may end early.</summary>
[Collection(nameof(ProcessWideTracing))]
public sealed class MeterLifetimeTests : IDisposable
{
    private readonly MeterListener _listener = new();
    private readonly ConcurrentQueue<string> _ended = [];

    public MeterLifetimeTests()
    {
        _listener.InstrumentPublished = static (instrument, listener) =>
        {
            if (LateListener.IsOfProduct(instrument))
                listener.EnableMeasurementEvents(instrument);
        };
        _listener.MeasurementsCompleted = (instrument, _) => _ended.Enqueue(instrument.Name);
        _listener.Start();
    }

    public void Dispose() => _listener.Dispose();

    [Fact]
    public async Task Disposing_a_second_client_ends_only_its_own_series()
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        await using CoordinationClient first = NewClient(server, "first");
        await using (NewClient(server, "second"))
            Assert.Equal([0], LateListener.Collect().ValuesOf("coordination.client.watches", "second"));

        Assert.Empty(_ended);
        Assert.Equal([0], LateListener.Collect().ValuesOf("coordination.client.watches", "first"));
        Assert.Empty(LateListener.Collect().ValuesOf("coordination.client.watches", "second"));
    }

    [Fact]
    public async Task Stopping_a_second_server_ends_no_instrument_and_leaves_none_behind()
    {
        await using EmbeddedServer first = await FrozenTime.StartServerAsync();
        var before = LateListener.Collect();

        await (await FrozenTime.StartServerAsync()).DisposeAsync();

        Assert.Empty(_ended);
        var after = LateListener.Collect();
        Assert.Equal(before.Instruments, after.Instruments);
        Assert.Equal(before.ValuesOf("coordination.server.znodes"), after.ValuesOf("coordination.server.znodes"));
    }

    [Fact]
    public async Task Loading_configuration_before_the_host_is_built_ends_no_instrument()
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        await using CoordinationClient client = NewClient(server, "first");
        await client.CreateAsync("/config/Color", "blue"u8.ToArray(), new() { PersistentParents = true }, Cancellation);
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration["ConnectionStrings:coordination"] = server.ConnectionString;

        builder.AddCoordination().AddConfiguration("/config", static source => source.LoadImmediately = true);

        Assert.Equal("blue", builder.Configuration["Color"]);
        Assert.Empty(_ended);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Meter_keeps_nothing_of_a_disposed_client(bool hasFactory)
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        await using ServiceProvider services = new ServiceCollection().AddMetrics().BuildServiceProvider();
        IMeterFactory? factory = hasFactory ? services.GetRequiredService<IMeterFactory>() : null;
        await using CoordinationClient first = NewClient(server, "first", factory);
        int instruments = LateListener.Collect().Instruments.Count;

        WeakReference[] references = CreateAndDispose(server, factory);

        Assert.Equal(instruments, LateListener.Collect().Instruments.Count);
        await RecipeFixture.UntilAsync(
            () =>
            {
                GC.Collect();
                return !Array.Exists(references, static reference => reference.IsAlive);
            },
            "the client and its tag are collected");
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static WeakReference[] CreateAndDispose(EmbeddedServer server, IMeterFactory? factory)
    {
        string name = Guid.NewGuid().ToString();
        using CoordinationClient client = NewClient(server, name, factory);
        return [new(client), new(name)];
    }

    private static CoordinationClient NewClient(EmbeddedServer server, string name, IMeterFactory? factory = null) =>
        TestClient.From(new() { ConnectionString = server.ConnectionString }, new() { Name = name, MeterFactory = factory });
}
