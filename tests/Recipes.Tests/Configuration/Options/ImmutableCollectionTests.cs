using System.Collections.Immutable;
using System.ComponentModel.DataAnnotations;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Coordination.Recipes.Tests;

/// <summary>.NET's binder leaves an immutable collection as it is, and one that is a struct throws until it is initialized.</summary>
public sealed class ImmutableCollectionTests : HostFixture
{
    [Theory]
    [InlineData("Unset", "0")]
    [InlineData("Nested:Unset", "0")]
    [InlineData("Array", "0")]
    [InlineData("Set", "0")]
    [InlineData("Dictionary", "a")]
    [InlineData("Numbered", "1")]
    [InlineData("WithDefaults", "a")]
    public async Task Stored_elements_that_the_binder_cannot_add_cause_a_warning(string property, string element)
    {
        await WriteAsync($"/config/Shop/{property.Replace(':', '/')}/{element}", "1");
        await WriteAsync("/config/Shop/Vatt", "21");

        ConfigurationInstance instance = await StartAsync();

        Assert.Equal(RolloutState.Applied, instance.State);
        Assert.Equal([$"Shop:{property}", "Shop:Vatt"], instance.Warnings.Select(static warning => warning.Key).OrderBy(static key => key == "Shop:Vatt"));
    }

    [Fact]
    public async Task Collections_that_bind_cause_no_warning_beside_those_that_are_not_initialized()
    {
        await new ConfigurationWriter(Writer, "/config").ImportAsync("""{"Shop": {"Mutable": {"a": 1, "b": 2}, "Unique": [1, 1]}}""");

        ConfigurationInstance instance = await StartAsync();

        Assert.Equal(RolloutState.Applied, instance.State);
        Assert.Empty(instance.Warnings);
    }

    [Fact]
    public void Annotations_are_checked_beside_a_collection_that_is_not_initialized() =>
        Assert.Equal("Nested:Size", Assert.Single(NestedAnnotations.Check(new Shop { Nested = { Size = 11 }, Rows = [default] })).Path);

    private async Task<ConfigurationInstance> StartAsync()
    {
        using IHost host = BuildHost(static builder => builder.AddLiveOptions<Shop>("Shop"));
        await host.StartAsync();
        return Assert.Single(await (await ConfigurationRollout.BeginAsync(Writer, "/config")).WaitAsync(Hang.Limit));
    }

    public sealed class Shop
    {
        public int Vat { get; set; }

        public ImmutableArray<int> Unset { get; set; }

        public ArraySegment<int> Segment { get; set; }

        public IList<ImmutableArray<int>> Rows { get; set; } = [];

        public ImmutableArray<int> Array { get; set; } = [];

        public ImmutableHashSet<int> Set { get; set; } = [];

        public ImmutableDictionary<string, int> Dictionary { get; set; } = ImmutableDictionary<string, int>.Empty;

        public ImmutableDictionary<int, int> Numbered { get; set; } = ImmutableDictionary<int, int>.Empty;

        public ImmutableDictionary<string, int> WithDefaults { get; set; } = ImmutableDictionary<string, int>.Empty.Add("b", 2);

        public IDictionary<string, int> Mutable { get; } = new Dictionary<string, int>(StringComparer.Ordinal);

        public ISet<string> Unique { get; } = new SortedSet<string>(StringComparer.Ordinal);

        public Part Nested { get; set; } = new();
    }

    public sealed class Part
    {
        public ImmutableArray<int> Unset { get; set; }

        [Range(0, 10)]
        public int Size { get; set; }
    }
}
