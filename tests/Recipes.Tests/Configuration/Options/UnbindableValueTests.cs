using System.Globalization;
using Coordination.Client;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Coordination.Recipes.Tests;

/// <summary>.NET's configuration binder silently skips some values that it cannot bind. Live options reject those values instead.</summary>
public sealed class UnbindableValueTests : HostFixture
{
    [Theory]
    [InlineData("Limits/acme", "1,000", false)]
    [InlineData("Limits/acme", "1,000", true)]
    [InlineData("Backends/0/Weight", "0.5", false)]
    [InlineData("Backends/0/Ports/0", "hunter2", false)]
    [InlineData("Regions/eu/0/Weight", "hunter2", false)]
    [InlineData("Days/Caturday", "7734", false)]
    [InlineData("Backends/1", "hunter2", false)]
    [InlineData("Regions", "hunter2", false)]
    [InlineData("Limits/beta/Max", "7734", false)]
    [InlineData("Routes/0/Timeout", "hunter2", false)]
    [InlineData("Backends/0/max-size", "-7734", false)]
    public async Task Value_that_cannot_be_bound_keeps_the_last_valid_options(string path, string value, bool withDelegate)
    {
        await Writer.CreateOrSetAsync("/config/Shop/Limits/acme", "100");
        await Writer.CreateOrSetAsync("/config/Shop/Backends/0/Url", "http://a");
        await Writer.CreateOrSetAsync("/config/Shop/Routes/0/Name", "a");
        using IHost host = BuildHost(
            builder => _ = withDelegate
                ? builder.AddLiveOptions<Shop>("Shop", static (section, shop) => section.Bind(shop))
                : builder.AddLiveOptions<Shop>("Shop"),
            source => source.FallbackFile = Fallback);
        Shop before = Current<Shop>(host);

        await Writer.CreateOrSetAsync($"/config/Shop/{path}", value);
        ConfigurationOf(host).Reload();

        Assert.Same(before, Current<Shop>(host));
        Assert.Equal(HealthStatus.Degraded, await HealthAsync(host));
        Assert.DoesNotContain(value, Saved().Values);
        string warning = Assert.Single(Log.Problems());
        Assert.Contains($"Shop:{string.Join(':', path.Split('/').Take(2))}", warning, StringComparison.Ordinal);
        Assert.DoesNotContain(value, warning, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Live_options_accept_unknown_keys_and_empty_values()
    {
        await WriteAsync("/config", """
            { "Shop": { "Note": "x", "Limits": {}, "Regions": { "eu": [] }, "Extra": { "a": [1] }, "Days": { "monday": 1 },
                "Routes": [{ "Name": "a", "Timeout": null, "Other": 1 }], "Backends": [{ "Url": "", "Ports": [], "Old": { "a": "b" } }] } }
            """);

        using IHost host = BuildHost(
            static builder => builder.AddLiveOptions<Shop>("Shop"), static source => source.Layout = ConfigurationLayout.JsonDocument);

        Shop shop = Current<Shop>(host);
        Assert.Equal((1, 1, 1), (shop.Backends.Count, shop.Routes.Length, shop.Days[DayOfWeek.Monday]));
        Assert.Empty(Log.Problems());
    }

    [Fact]
    public async Task A_custom_binding_delegate_can_parse_its_own_value_format()
    {
        await WriteAsync("/config/Shop/Limits/acme", "1,000");

        using IHost host = BuildHost(static builder => builder.AddLiveOptions<Shop>(
            "Shop",
            static (section, shop) => shop.Limits["acme"] = int.Parse(section["Limits:acme"]!, NumberStyles.Number, CultureInfo.InvariantCulture)));

        Assert.Equal(1000, Current<Shop>(host).Limits["acme"]);
    }

    [Theory]
    [InlineData("Backends/1")]
    [InlineData("Backends/1/Standby")]
    public async Task Empty_znode_is_not_bound_as_a_list_element(string path)
    {
        await WriteAsync("/config/Shop/Backends/0/Url", "http://a");
        using IHost host = BuildHost(static builder => builder.AddLiveOptions<Shop>("Shop"));

        await WriteAsync($"/config/Shop/{path}", "");
        ConfigurationOf(host).Reload();

        Assert.Equal(["http://a"], Current<Shop>(host).Backends.Select(static backend => backend.Url));
        Assert.Equal(HealthStatus.Healthy, await HealthAsync(host));
        await WriteAsync("/config/Shop/Backends/1/Url", "http://b");
        await UntilAsync(() => Current<Shop>(host).Backends is [_, { Url: "http://b" }], "the backend is added");
    }

    public sealed class Shop
    {
        public Dictionary<string, int> Limits { get; } = [];

        public IList<Backend> Backends { get; set; } = [];

        public IReadOnlyDictionary<string, List<Backend>>? Regions { get; set; }

        public Dictionary<DayOfWeek, int> Days { get; } = [];

        public Route[] Routes { get; set; } = [];

        public IConfigurationSection? Extra { get; set; }
    }

    public sealed class Backend
    {
        public string? Url { get; set; }

        public int Weight { get; set; }

        public Backend? Standby { get; set; }

        public ISet<int> Ports { get; } = new HashSet<int>();

        [ConfigurationKeyName("max-size")]
        public int MaxSize { get; set => field = value >= 0 ? value : throw new ArgumentOutOfRangeException(nameof(value), value, "Negative."); }
    }

    public sealed record Route(string Name, TimeSpan? Timeout = null);
}
