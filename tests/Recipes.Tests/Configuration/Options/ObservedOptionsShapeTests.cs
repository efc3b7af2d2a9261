using System.Collections;
using System.Collections.Specialized;
using System.ComponentModel;
using System.Globalization;
using System.Reactive.Linq;
using System.Text.RegularExpressions;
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

    [Fact]
    public Task Observe_emits_enumerable_options_when_a_property_changes() =>
        AssertEmitsAsync<WithItems>("Name", static (o, root) => root.Bind(o), static o => o.Name, unchangedReload: true);

    [Fact]
    public Task Observe_emits_when_a_property_of_a_derived_collection_changes() => AssertEmitsAsync<Holder<NamedDictionary>>(
        "Name", static (o, root) => o.Value = new() { Name = root["Name"], ["a"] = 1 }, static o => o.Value?.Name, unchangedReload: true);

    [Fact]
    public Task Observe_emits_when_a_converted_value_without_public_members_changes() =>
        AssertEmitsAsync<Holder<Converted>>("Value", static (o, root) => root.Bind(o), static o => o.Value?.ToString(), unchangedReload: true);

    [Fact]
    public Task Observe_emits_a_change_that_the_Equals_method_of_a_value_ignores() => AssertEmitsAsync<Holder<Entity>>(
        "Value:Name", static (o, root) => root.Bind(o), static o => o.Value?.Name, unchangedReload: true);

    [Fact]
    public Task Observe_emits_when_a_pattern_changes() => AssertEmitsAsync<Holder<Regex>>(
        "Name", static (o, root) => o.Value = new(root["Name"]!, RegexOptions.None, Hang.Limit), static o => o.Value?.ToString());

    [Fact]
    public Task Observe_emits_when_a_value_of_a_collection_that_lists_only_its_keys_changes() => AssertEmitsAsync<Holder<NameValueCollection>>(
        "Name", static (o, root) => o.Value = new() { ["a"] = root["Name"] }, static o => o.Value?["a"], unchangedReload: true);

    [Fact]
    public void A_time_with_another_offset_is_a_change()
    {
        Assert.False(AreEqual(At(DateTimeOffset.UnixEpoch), At(DateTimeOffset.UnixEpoch.ToOffset(TimeSpan.FromHours(1)))));
        Assert.True(AreEqual(At(DateTimeOffset.UnixEpoch), At(DateTimeOffset.UnixEpoch)));

        static Holder<DateTimeOffset> At(DateTimeOffset time) => new() { Value = time };
    }

    [Fact]
    public void Under_Native_AOT_a_property_of_an_enumerable_object_counts()
    {
        Assert.False(AreEqual(new WithItems { Name = "a" }, new() { Name = "b" }, typeof(WithItems)));
        Assert.True(AreEqual(new WithItems { Name = "a" }, new() { Name = "a" }, typeof(WithItems)));
        Assert.False(AreEqual(new Holder<WithItems> { Value = new() { Name = "a" } }, new() { Value = new() { Name = "b" } }, typeof(Holder<WithItems>)));
        Assert.True(AreEqual(new Holder<List<int>> { Value = [1] }, new() { Value = [1] }, typeof(Holder<List<int>>)));
    }

    private static bool AreEqual<T>(T x, T y, Type? onlyKnownType = null) => OptionsState.Comparer.Equals(new(x, onlyKnownType), new(y, onlyKnownType));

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
        var monitor = services.GetRequiredService<IOptionsMonitor<T>>();
        using IDisposable subscription = monitor.Observe().Select(read)
            .Subscribe(value => seen.Writer.TryWrite(value), error => seen.Writer.Complete(error));

        for (int i = 0; i < 3; i++)
        {
            Assert.Equal(Value(i), await seen.Reader.ReadAsync().AsTask().WaitAsync(Hang.Limit));
            if (unchangedReload)
            {
                T before = monitor.CurrentValue;
                root.Reload();
                Assert.True(AreEqual(before, monitor.CurrentValue));
            }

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

    public sealed class Holder<T>
    {
        public T? Value { get; set; }
    }

    private sealed class WithItems : IEnumerable<int>
    {
        public string? Name { get; set; }

        public IEnumerator<int> GetEnumerator() => Enumerable.Range(1, 2).GetEnumerator();

        IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
    }

    private sealed class NamedDictionary() : Dictionary<string, int>(StringComparer.Ordinal)
    {
        public string? Name { get; set; }
    }

    private sealed class Entity : IEquatable<Entity>
    {
        public int Id { get; set; }

        public string? Name { get; set; }

        public bool Equals(Entity? other) => other?.Id == Id;

        public override bool Equals(object? obj) => Equals(obj as Entity);

        public override int GetHashCode() => Id;
    }

    [TypeConverter(typeof(Converter))]
    private sealed class Converted(string text)
    {
        public override string ToString() => text;
    }

    private sealed class Converter : StringConverter
    {
        public override object ConvertFrom(ITypeDescriptorContext? context, CultureInfo? culture, object value) => new Converted((string)value);
    }

    public sealed record WithUri
    {
        public Uri? Address { get; set; }
    }
}
