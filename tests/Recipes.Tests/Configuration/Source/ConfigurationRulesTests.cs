using System.Text;
using Coordination.Client;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>Tests the Spring layout, validation and change logging against an in-memory tree.</summary>
public sealed class ConfigurationRulesTests : IAsyncLifetime
{
    private static readonly CreateOptions Parents = new() { CreateParents = true };

    private readonly FakeFixture _fixture = new();
    private readonly List<IDisposable> _roots = [];
    private ICoordinationClient _client = null!;

    public async ValueTask InitializeAsync() => _client = await _fixture.ConnectAsync();

    public async ValueTask DisposeAsync()
    {
        _roots.ForEach(static root => root.Dispose());
        await _fixture.DisposeAsync();
    }

    [Fact]
    public async Task Spring_layout_merges_contexts_and_profiles_as_Spring_Cloud_does()
    {
        await WriteAsync("/config/application/db.url", "shared");
        await WriteAsync("/config/application/db/user", "shared");
        await WriteAsync("/config/application/only/shared", "yes");
        await WriteAsync("/config/application,prod/db.user", "shared in production");
        await WriteAsync("/config/orders/db/url", "of orders");
        await WriteAsync("/config/orders/servers[1].name", "second");
        await WriteAsync("/config/orders/leaf", "value");
        await WriteAsync("/config/orders/leaf-blower", "sorts in between");
        await WriteAsync("/config/orders/leaf/below", "below a value");
        await WriteAsync("/config/orders,prod/db.url", "of orders in production");
        await WriteAsync("/config/orders,test/db.url", "another profile");
        await WriteAsync("/config/stock/db.url", "another application");

        IConfigurationRoot root = await BuildAsync(static s =>
        {
            s.Layout = ConfigurationLayout.SpringCloud;
            s.ApplicationName = "orders";
            s.Profiles.Add("prod");
        });

        Assert.Equal(
            new SortedDictionary<string, string?>(StringComparer.Ordinal)
            {
                ["db:url"] = "of orders in production",
                ["db:user"] = "shared in production",
                ["leaf"] = "value",
                ["leaf:below"] = "below a value",
                ["leaf-blower"] = "sorts in between",
                ["only:shared"] = "yes",
                ["servers:1:name"] = "second",
            },
            new SortedDictionary<string, string?>(root.AsEnumerable().Where(static p => p.Value is not null).ToDictionary(), StringComparer.Ordinal));
        await WriteAsync("/config/application,prod/late", "1");
        await UntilAsync(() => root["late"] == "1");
    }

    [Fact]
    public async Task A_JSON_document_with_a_byte_order_mark_is_loaded()
    {
        await WriteAsync("/config", "\uFEFF{ \"vat\": 19 }");

        IConfigurationRoot root = await BuildAsync(static s => s.Layout = ConfigurationLayout.JsonDocument);

        Assert.Equal("19", root["vat"]);
    }

    [Fact]
    public async Task A_change_that_fails_validation_keeps_the_current_values()
    {
        await WriteAsync("/config/vat", "19");
        await WriteAsync("/config/name", "a");
        int validated = 0;
        IConfigurationRoot root = await BuildAsync(s => s.Validate = candidate =>
        {
            Interlocked.Increment(ref validated);
            if (candidate.GetValue<int>("vat") < 0)
                throw new ArgumentException("vat must not be negative");
        });

        await _client.BeginTransaction().Set("/config/vat", "-1"u8.ToArray()).Set("/config/name", "b"u8.ToArray()).TryCommitAsync();
        await UntilAsync(() => Volatile.Read(ref validated) >= 2);
        Assert.Equal(("19", "a"), (root["vat"], root["name"]));
        await WriteAsync("/config/vat", "20");

        await UntilAsync(() => root["vat"] == "20");
        Assert.Equal("b", root["name"]);
    }

    [Fact]
    public async Task Values_that_fail_validation_fail_startup_with_the_reason()
    {
        await WriteAsync("/config/vat", "-1");

        var error = await Assert.ThrowsAsync<InvalidOperationException>(
            () => BuildAsync(static s => s.Validate = static _ => throw new ArgumentException("vat must not be negative")));

        Assert.Contains("vat must not be negative", error.InnerException!.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_change_log_masks_only_the_values_that_IsSecret_matches()
    {
        await WriteAsync("/config/Db/Password", "old");
        await WriteAsync("/config/gone", "1");
        IConfigurationRoot root = await BuildAsync(static s => s.IsSecret = static key => key.EndsWith("Password", StringComparison.Ordinal));
        var log = new FakeLogCollector();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddSingleton<IConfiguration>(root).AddCoordinationLiveOptions().AddLogging(logging => logging.AddProvider(new FakeLoggerProvider(log)));
        using IHost host = builder.Build();
        await host.StartAsync();

        await _client.BeginTransaction().Set("/config/Db/Password", "hunter2"u8.ToArray()).Create("/config/vat", "20"u8.ToArray()).Delete("/config/gone").TryCommitAsync();
        await UntilAsync(() => root["vat"] == "20" && root["gone"] is null && log.Text().Contains("changed:", StringComparison.Ordinal));

        Assert.Contains("Db:Password = ***, gone removed, vat = 20", log.Text(), StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", log.Text(), StringComparison.Ordinal);
        await host.StopAsync();
    }

    [Fact]
    public async Task Reloading_resumes_after_reads_were_temporarily_denied()
    {
        await WriteAsync("/config/vat", "19");
        FakeClient refused = _fixture.NewClient();
        var time = new ObservedTimeProvider();
        IConfigurationRoot root = await BuildAsync(s => (s.Dependencies.ClientFactory, s.ReloadDelay, s.Dependencies.Time) = (_ => refused, TimeSpan.Zero, time));
        var log = new FakeLogCollector();
        ((CoordinationConfigurationProvider)root.Providers.Single()).Log.Attach(new FakeLogger(log));

        refused.IsDenied = true;
        await WriteAsync("/config/vat", "20");
        await UntilAsync(() => log.Text().Contains("could not be loaded", StringComparison.Ordinal));
        refused.IsDenied = false;

        await time.AdvanceUntilAsync(TimeSpan.FromSeconds(1), () => root["vat"] == "20", "the read is retried");
        await WriteAsync("/config/vat", "21");
        await UntilAsync(() => root["vat"] == "21");
    }

    [Fact]
    public void The_change_log_truncates_a_long_list_of_changes()
    {
        Dictionary<string, string?> many = Enumerable.Range(10, 30).ToDictionary(static i => $"n{i}", static i => (string?)new string('x', i * 10));

        string text = new ConfigurationChanges(static name => name == "n10").Describe(many.Keys, many);

        Assert.StartsWith("n10 = ***, n11 = xxx", text, StringComparison.Ordinal);
        Assert.EndsWith("... and 10 more", text, StringComparison.Ordinal);
    }

    private static Task UntilAsync(Func<bool> condition) => RecipeFixture.UntilAsync(condition, "the configuration is updated");

    private async Task WriteAsync(string path, string value)
    {
        byte[] data = Encoding.UTF8.GetBytes(value);
        if (await _client.ExistsAsync(path) is null)
            await _client.CreateAsync(path, data, Parents);
        else
            await _client.SetAsync(path, data);
    }

    private async Task<IConfigurationRoot> BuildAsync(Action<CoordinationConfigurationSource>? configure = null)
    {
        ICoordinationClient client = await _fixture.ConnectAsync();
        var source = new CoordinationConfigurationSource
        {
            Root = "/config",
            ReloadDelay = TimeSpan.FromMilliseconds(20),
            ConnectTimeout = Hang.Limit,
            Dependencies = { ClientFactory = _ => client },
        };
        configure?.Invoke(source);
        IConfigurationRoot root = await Task.Run(() => new ConfigurationBuilder().Add(source).Build());
        _roots.Add((IDisposable)root);
        return root;
    }
}
