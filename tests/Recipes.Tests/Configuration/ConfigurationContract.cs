using System.Reactive.Linq;
using Coordination.Client;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Primitives;

namespace Coordination.Recipes.Tests;

/// <summary>The behavior of live configuration, tested against every kind of server.</summary>
public abstract class ConfigurationContract(RecipeFixture fixture) : IAsyncLifetime
{
    private const string Root = "/config/contract";
    private static readonly CreateOptions Parents = new() { CreateParents = true };

    private readonly List<IDisposable> _roots = [];
    private ICoordinationClient _client = null!;

    public async ValueTask InitializeAsync() => _client = await fixture.ConnectAsync();

    public async ValueTask DisposeAsync()
    {
        _roots.ForEach(static root => root.Dispose());
        await fixture.DisposeAsync();
        GC.SuppressFinalize(this);
    }

    [Fact]
    public async Task Znodes_become_keys_except_for_empty_intermediate_znodes()
    {
        await WriteAsync("a/b/c", "1");
        await WriteAsync("a/b", "both");
        await WriteAsync("empty", "");
        await WriteAsync("Zürich", "ü");

        IConfigurationRoot root = await BuildAsync();

        Assert.Equal(
            new Dictionary<string, string?>(StringComparer.Ordinal) { ["a:b"] = "both", ["a:b:c"] = "1", ["empty"] = "", ["Zürich"] = "ü" },
            root.AsEnumerable().Where(static p => p.Value is not null).ToDictionary(StringComparer.Ordinal));
    }

    [Fact]
    public async Task Added_changed_and_deleted_keys_are_reloaded()
    {
        await WriteAsync("x", "1");
        IConfigurationRoot root = await BuildAsync();

        await WriteAsync("x", "2");
        await WriteAsync("deep/y", "3");
        await UntilAsync(root, static r => r["x"] == "2" && r["deep:y"] == "3");
        await _client.DeleteAsync($"{Root}/x");
        await UntilAsync(root, static r => r["x"] is null && r["deep:y"] == "3");
    }

    [Fact]
    public async Task A_burst_of_writes_causes_one_reload_and_an_unchanged_value_causes_none()
    {
        await WriteAsync("x", "0");
        var delay = TimeSpan.FromMilliseconds(250);
        var time = new ObservedTimeProvider();
        IConfigurationRoot root = await BuildAsync(s => (s.ReloadDelay, s.Dependencies.Time) = (delay, time));
        int reloads = 0;
        using IDisposable registration = ChangeToken.OnChange(root.GetReloadToken, () => Interlocked.Increment(ref reloads));

        for (int i = 1; i <= 10; i++)
            await WriteAsync("x", $"{i}");
        await time.AdvanceUntilAsync(delay, () => Volatile.Read(ref reloads) > 0, "the burst is read");
        Assert.Equal((1, "10"), (reloads, root["x"]));

        // Provider.Load notifies listeners only if a value changed, unlike IConfigurationRoot.Reload.
        await WriteAsync("x", "10");
        await Task.Run(root.Providers.Single().Load).WaitAsync(Hang.Limit);
        Assert.Equal(1, reloads);
    }

    [Fact]
    public async Task An_optional_source_starts_empty_and_loads_keys_created_later()
    {
        IConfigurationRoot root = await BuildAsync(static s => s.Optional = true);
        Assert.Empty(root.AsEnumerable());

        await WriteAsync("x", "1");

        await UntilAsync(root, static r => r["x"] == "1");
    }

    [Fact]
    public async Task A_required_source_fails_at_startup_if_its_root_is_missing()
    {
        InvalidOperationException refused = await Assert.ThrowsAsync<InvalidOperationException>(() => BuildAsync());

        Assert.IsType<ZnodeNotFoundException>(refused.InnerException);
    }

    [Fact]
    public async Task A_json_document_is_flattened()
    {
        await _client.CreateAsync(Root, """{"a":{"b":[1,"two",true]},"n":null}"""u8.ToArray(), Parents);

        IConfigurationRoot root = await BuildAsync(static s => s.Layout = ConfigurationLayout.JsonDocument);

        Assert.Equal(("1", "two", "True"), (root["a:b:0"], root["a:b:1"], root["a:b:2"]));
    }

    [Theory]
    [InlineData("{\"a\":\"\\ud800\"}")]
    [InlineData("{\"\\udfff\":1}")]
    [InlineData("[1]")]
    [InlineData("{")]
    public async Task Invalid_JSON_document_is_ignored_until_the_next_change(string hostile)
    {
        await _client.CreateAsync(Root, "{\"a\":\"1\"}"u8.ToArray(), Parents);
        IConfigurationRoot root = await BuildAsync(static s => s.Layout = ConfigurationLayout.JsonDocument);
        await _client.SetAsync(Root, System.Text.Encoding.UTF8.GetBytes(hostile));

        var provider = (CoordinationConfigurationProvider)root.Providers.Single();
        await RecipeFixture.UntilAsync(() => provider.IsStale || root["a"] != "1", "the invalid document is read");
        Assert.Equal((true, "1"), (provider.IsStale, root["a"]));
        await _client.SetAsync(Root, "{\"a\":\"2\"}"u8.ToArray());
        await RecipeFixture.UntilAsync(() => root["a"] == "2", "the valid document is read");
    }

    [Fact]
    public async Task Observe_emits_options_only_when_their_values_change()
    {
        await WriteAsync("Prices/Vat", "19");
        await WriteAsync("Prices/Names/0", "a");
        IConfigurationRoot root = await BuildAsync();
        await using ServiceProvider services = new ServiceCollection()
            .AddSingleton<IConfiguration>(root)
            .Configure<Prices>(o => root.GetSection("Prices").Bind(o))
            .AddSingleton<IOptionsChangeTokenSource<Prices>>(new ConfigurationChangeTokenSource<Prices>(root))
            .AddCoordinationLiveOptions()
            .BuildServiceProvider();
        var seen = new List<int>();
        using IDisposable subscription = services.GetRequiredService<IOptionsMonitor<Prices>>().Observe().Subscribe(p =>
        {
            lock (seen)
                seen.Add(p.Vat);
        });

        await WriteAsync("other", "1");
        await UntilAsync(root, static r => r["other"] == "1");
        await WriteAsync("Prices/Vat", "no number");
        await UntilAsync(root, static r => r["Prices:Vat"] == "no number");
        await WriteAsync("Prices/Vat", "20");

        await RecipeFixture.UntilAsync(() => Last() == 20, "the new value is observed");
        Assert.Equal([19, 20], seen);

        int Last()
        {
            lock (seen)
                return seen[^1];
        }
    }

    [Fact]
    public async Task An_options_object_never_mixes_values_from_two_configuration_versions()
    {
        await WriteAsync("low", "0");
        await WriteAsync("high", "0");
        IConfigurationRoot root = await BuildAsync(static s => s.ReloadDelay = TimeSpan.FromMilliseconds(1));
        await using ServiceProvider services = new ServiceCollection()
            .AddSingleton<IConfiguration>(root)
            .Configure<Pair>(o => (o.Low, o.High) = (int.Parse(root["low"]!), int.Parse(root["high"]!)))
            .AddCoordinationLiveOptions()
            .BuildServiceProvider();
        var factory = services.GetRequiredService<IOptionsFactory<Pair>>();
        Task writing = Task.Run(async () =>
        {
            for (int i = 1; i <= 200; i++)
            {
                byte[] value = System.Text.Encoding.UTF8.GetBytes($"{i}");
                await _client.BeginTransaction().Set($"{Root}/low", value).Set($"{Root}/high", value).TryCommitAsync();
            }
        });

        Pair pair;
        do
        {
            pair = factory.Create(Options.DefaultName);
            Assert.Equal(pair.Low, pair.High);
            await Task.Yield();
        }
        while (!writing.IsCompleted || pair.Low < 200);

        await writing;
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Options_are_bound_again_if_the_configuration_changes_during_binding(bool isScoped)
    {
        await WriteAsync("low", "0");
        await WriteAsync("high", "0");
        IConfigurationRoot root = await BuildAsync(static s => s.ReloadDelay = TimeSpan.FromMilliseconds(1));
        var between = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var arrived = new ManualResetEventSlim();
        await using ServiceProvider services = new ServiceCollection()
            .AddSingleton<IConfiguration>(root)
            .Configure<Pair>(o =>
            {
                o.Low = int.Parse(root["low"]!);
                between.TrySetResult();
                arrived.Wait(Hang.Limit);
                o.High = int.Parse(root["high"]!);
            })
            .AddCoordinationLiveOptions()
            .BuildServiceProvider();
        Task<Pair> binding = Task.Factory.StartNew(
            () => isScoped ? services.GetRequiredService<IOptionsSnapshot<Pair>>().Value : services.GetRequiredService<IOptionsMonitor<Pair>>().CurrentValue,
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default);

        await between.Task.WaitAsync(Hang.Limit);
        await _client.BeginTransaction().Set($"{Root}/low", "1"u8.ToArray()).Set($"{Root}/high", "1"u8.ToArray()).TryCommitAsync();
        await UntilAsync(root, static values => values["high"] == "1");
        arrived.Set();

        Pair pair = await binding;
        Assert.Equal((1, 1), (pair.Low, pair.High));
    }

    [Fact]
    public async Task The_fallback_file_is_used_when_no_server_is_reachable()
    {
        using var directory = new Coordination.Testing.TempDirectory("fallback-");
        string file = directory.Combine("values.json");
        await WriteAsync("x", "1");
        await BuildAsync(s => s.FallbackFile = file);

        var source = new CoordinationConfigurationSource { ConnectionString = "127.0.0.1:1", Root = Root, FallbackFile = file, ConnectTimeout = TimeSpan.FromMilliseconds(200) };
        IConfigurationRoot root = new ConfigurationBuilder().Add(source).Build();
        _roots.Add((IDisposable)root);

        Assert.Equal("1", root["x"]);
        if (!OperatingSystem.IsWindows())
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(file));
    }

    [Fact]
    public void Startup_without_a_server_times_out_and_suggests_making_the_source_optional()
    {
        var source = new CoordinationConfigurationSource { ConnectionString = "127.0.0.1:1", Root = Root, ConnectTimeout = TimeSpan.FromMilliseconds(200) };

        InvalidOperationException failure = Assert.Throws<InvalidOperationException>(() => new ConfigurationBuilder().Add(source).Build());

        Assert.Contains("127.0.0.1:1", failure.Message, StringComparison.Ordinal);
        Assert.Contains(nameof(source.Optional), failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Rollout_reports_Applied_after_an_update_a_delete_and_a_write_of_the_same_value()
    {
        await WriteAsync("application/x", "1");
        await WriteAsync("application/y", "1");
        ICoordinationClient own = await fixture.ConnectAsync();
        var time = new ObservedTimeProvider();
        IConfigurationRoot root = await BuildAsync(s =>
            (s.Layout, s.ApplicationName, s.Dependencies.SharedClient, s.Dependencies.Time) = (ConfigurationLayout.SpringCloud, "orders", own, time));
        await Task.Run(() => ((CoordinationConfigurationProvider)root.Providers.Single()).StartReporting("orders"));

        await ConfirmAsync(() => WriteAsync("application/x", "2"));
        await ConfirmAsync(() => WriteAsync("application/x", "2"));
        await ConfirmAsync(() => _client.DeleteAsync($"{Root}/application/y").AsTask());
        await ConfirmAsync(() => _client.CreateAsync($"{Root}/orders").AsTask());
        await ConfirmAsync(() => _client.DeleteAsync($"{Root}/orders").AsTask());
        Assert.Equal(("2", null), (root["x"], root["y"]));

        // The application instance does not read this subtree, so it does not have to report that it applied the change.
        await WriteAsync("stock/x", "3");
        Assert.Equal(RolloutState.Applied, Assert.Single(await ConfigurationRollout.GetInstancesAsync(_client, Root)).State);

        async Task ConfirmAsync(Func<Task> write)
        {
            ConfigurationRollout rollout = await ConfigurationRollout.BeginAsync(_client, Root, time);
            long before = Assert.Single(await rollout.WaitAsync(TimeSpan.Zero)).Zxid;
            await write();

            Task<IReadOnlyList<ConfigurationInstance>> waiting = rollout.WaitAsync(Timeout.InfiniteTimeSpan);
            await time.AdvanceUntilAsync(waiting, StatusReporter.Interval);
            ConfigurationInstance instance = Assert.Single(await waiting);
            Assert.Equal(RolloutState.Applied, instance.State);
            Assert.NotEqual(before, instance.Zxid);
        }
    }

    private static Task UntilAsync(IConfigurationRoot root, Func<IConfiguration, bool> condition) =>
        RecipeFixture.UntilAsync(() => condition(root), "the configuration has the new values");

    private async Task WriteAsync(string key, string value)
    {
        byte[] data = System.Text.Encoding.UTF8.GetBytes(value);
        try
        {
            await _client.CreateAsync($"{Root}/{key}", data, Parents);
        }
        catch (ZnodeExistsException)
        {
            await _client.SetAsync($"{Root}/{key}", data);
        }
    }

    private async Task<IConfigurationRoot> BuildAsync(Action<CoordinationConfigurationSource>? configure = null)
    {
        ICoordinationClient client = await fixture.ConnectAsync();
        var source = new CoordinationConfigurationSource
        {
            Root = Root,
            ReloadDelay = TimeSpan.FromMilliseconds(20),
            ConnectTimeout = Hang.Limit,
            Dependencies = { ClientFactory = _ => client },
        };
        configure?.Invoke(source);
        IConfigurationRoot root = await Task.Run(() => new ConfigurationBuilder().Add(source).Build());
        _roots.Add((IDisposable)root);
        return root;
    }

    private sealed class Prices
    {
        public int Vat { get; set; }

        public IList<string> Names { get; } = [];
    }

    private sealed class Pair
    {
        public int Low { get; set; }

        public int High { get; set; }
    }
}

public sealed class ConfigurationInMemoryTests() : ConfigurationContract(new FakeFixture());

public sealed class ConfigurationOnEmbeddedServerTests() : ConfigurationContract(new EmbeddedFixture());
