using System.Threading.Channels;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;
using Microsoft.Extensions.Options;

namespace Coordination.Recipes.Tests;

public sealed class ObservedOptionsTests : IDisposable
{
    private readonly IConfigurationRoot _root = new ConfigurationBuilder().AddInMemoryCollection().Build();
    private readonly Channel<string?> _seen = Channel.CreateUnbounded<string?>();
    private readonly ServiceProvider _services;

    public ObservedOptionsTests() => _services = new ServiceCollection()
        .Configure<Broker>(o => o.Address = _root["address"] is { } address ? new(address) : null)
        .AddSingleton<IOptionsChangeTokenSource<Broker>>(new ConfigurationChangeTokenSource<Broker>(_root))
        .BuildServiceProvider();

    private IObservable<Broker> Values => _services.GetRequiredService<IOptionsMonitor<Broker>>().Observe();

    public void Dispose() => _services.Dispose();

    [Fact]
    public async Task Observe_emits_when_only_the_password_in_a_URI_changes()
    {
        Change("amqp://shop:old@broker");
        using IDisposable subscription = Values.Subscribe(Note);

        Change("amqp://shop:old@broker");
        Change("amqp://shop:new@broker");

        Assert.Equal(("amqp://shop:old@broker", "amqp://shop:new@broker"), (await NextAsync(), await NextAsync()));
    }

    [Fact]
    public async Task A_slow_or_throwing_subscriber_blocks_neither_the_source_nor_other_subscribers()
    {
        using var resume = new ManualResetEventSlim();
        using IDisposable broken = Values.Subscribe(static broker => _ = broker.Address is null ? 0 : throw new InvalidOperationException("broken"));
        using IDisposable slow = Values.Subscribe(broker => _ = broker.Address is null || resume.Wait(Hang.Limit * 2));
        using IDisposable sound = Values.Subscribe(Note);

        await Task.Run(() => Change("amqp://one")).WaitAsync(Hang.Limit);
        Change("amqp://two");

        Assert.Equal((null, "amqp://one", "amqp://two"), (await NextAsync(), await NextAsync(), await NextAsync()));
        resume.Set();
    }

    [Fact]
    public async Task A_subscribers_exception_is_logged()
    {
        var log = new FakeLogger();
        var error = new InvalidOperationException("broken");
        using IDisposable broken = _services.GetRequiredService<IOptionsMonitor<Broker>>().Observe(logger: log)
            .Subscribe(broker => _ = broker.Address is null ? 0 : throw error);

        Change("amqp://one");

        await RecipeFixture.UntilAsync(() => log.Collector.Count > 0, "the exception is logged");
        Assert.Equal((LogLevel.Error, error), (log.LatestRecord.Level, log.LatestRecord.Exception));
    }

    [Fact]
    public void Under_Native_AOT_options_with_nested_objects_always_count_as_changed()
    {
        static Shop NewShop(decimal vat, Broker? broker = null) => new() { Vat = vat, Broker = broker };
        static bool AreEqual(Shop x, Shop y, Type? onlyKnownType) => OptionsState.Comparer.Equals(new(x, onlyKnownType), new(y, onlyKnownType));

        Assert.True(AreEqual(NewShop(19), NewShop(19), typeof(Shop)));
        Assert.False(AreEqual(NewShop(19), NewShop(20), typeof(Shop)));
        Assert.False(AreEqual(NewShop(19, new()), NewShop(19, new()), typeof(Shop)));
        Assert.True(AreEqual(NewShop(19, new()), NewShop(19, new()), onlyKnownType: null));
    }

    private void Note(Broker broker) => _seen.Writer.TryWrite(broker.Address?.OriginalString);

    private Task<string?> NextAsync() => _seen.Reader.ReadAsync().AsTask().WaitAsync(Hang.Limit);

    private void Change(string address)
    {
        _root["address"] = address;
        _root.Reload();
    }

    public sealed class Shop
    {
        public decimal Vat { get; set; }

        public Broker? Broker { get; set; }
    }

    public sealed class Broker
    {
        public Uri? Address { get; set; }
    }
}
