using System.Reactive.Linq;
using System.Threading.Channels;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Coordination.Recipes.Tests;

public sealed class ObservedOptionsShapeTests
{
    [Fact]
    public Task Observe_emits_when_a_key_under_an_IConfigurationSection_property_changes() =>
        AssertEmitsAsync<WithSection>("Extra:Deep:Key", static (o, root) => root.Bind(o), static o => o.Extra?["Deep:Key"]);

    [Fact]
    public Task Observe_keeps_emitting_if_a_computed_options_property_throws() =>
        AssertEmitsAsync<WithComputed>("Name", static (o, root) => o.Name = root["Name"], static o => o.Name, unchangedReload: true);

    [Fact]
    public Task Observe_keeps_emitting_for_options_with_infinitely_nested_or_cyclic_properties() =>
        AssertEmitsAsync<WithEndless>("Name", static (o, root) => o.Name = root["Name"], static o => o.Name);

    [Fact]
    public Task Observe_emits_an_options_record_when_the_password_in_its_Uri_changes() =>
        AssertEmitsAsync<WithUri>("Address", static (o, root) => root.Bind(o), static o => o.Address?.OriginalString, unchangedReload: true);

    private static async Task AssertEmitsAsync<T>(string key, Action<T, IConfiguration> bind, Func<T, string?> read, bool unchangedReload = false)
        where T : class
    {
        static string Value(int number) => $"amqp://shop:{number}@broker";
        IConfigurationRoot root = new ConfigurationBuilder().AddInMemoryCollection([new(key, Value(0))]).Build();
        await using ServiceProvider services = new ServiceCollection()
            .Configure<T>(options => bind(options, root))
            .AddSingleton<IOptionsChangeTokenSource<T>>(new ConfigurationChangeTokenSource<T>(root))
            .BuildServiceProvider();
        var seen = Channel.CreateUnbounded<string?>();
        using IDisposable subscription = services.GetRequiredService<IOptionsMonitor<T>>().Observe().Select(read)
            .Subscribe(value => seen.Writer.TryWrite(value), error => seen.Writer.Complete(error));

        for (int i = 0; i < 3; i++)
        {
            Assert.Equal(Value(i), await seen.Reader.ReadAsync().AsTask().WaitAsync(Hang.Limit));
            if (unchangedReload)
                root.Reload();
            root[key] = Value(i + 1);
            root.Reload();
        }
    }

    public sealed class WithSection
    {
        public IConfigurationSection? Extra { get; set; }
    }

    public sealed class WithComputed
    {
        public int Port => int.Parse(Name!);

        public WithComputed Self => this;

        public string? Name { get; set; }
    }

    public sealed class WithEndless
    {
        public IEnumerable<int> Delays => Enumerable.InfiniteSequence(1, 0);

        public WithEndless Copy => new() { Name = Name };

        public string? Name { get; set; }
    }

    public sealed record WithUri
    {
        public Uri? Address { get; set; }
    }
}
