using Coordination.Client;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Recipes.Tests;

public sealed class LastKnownValuesTests : IAsyncLifetime
{
    private readonly FakeFixture _fixture = new();
    private readonly TempDirectory _directory = new("fallback-");
    private readonly FakeLogCollector _log = new();
    private readonly List<IDisposable> _roots = [];
    private FakeClient _client = null!;
    private FakeClient? _latest;
    private int _readings;

    private string FallbackFile => _directory.Combine("values.json");

    public async ValueTask InitializeAsync()
    {
        _client = _fixture.NewClient();
        await _client.CreateAsync("/config");
        await _client.CreateAsync("/config/vat", "19"u8.ToArray());
    }

    public async ValueTask DisposeAsync()
    {
        _roots.ForEach(static root => root.Dispose());
        await _fixture.DisposeAsync();
        _directory.Dispose();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Failed_write_of_the_fallback_file_is_retried_after_a_delay_or_at_disposal(bool disposes)
    {
        // A directory blocks the rename on every system, as a reader does on Windows.
        Directory.CreateDirectory(FallbackFile);
        var time = new ObservedTimeProvider();
        IConfigurationRoot root = await BuildAsync(source => (source.Dependencies.Time, source.ReportStatus) = (time, false));
        ((CoordinationConfigurationProvider)root.Providers.Single()).Log.Attach(new FakeLogger(_log));
        time.Advance(TimeSpan.FromSeconds(1));
        Directory.Delete(FallbackFile);

        if (disposes)
            ((IDisposable)root).Dispose();
        else
            time.Advance(TimeSpan.FromMinutes(1));

        Assert.Contains("19", await File.ReadAllTextAsync(FallbackFile), StringComparison.Ordinal);
        Assert.Single(_log.GetSnapshot(), static record => record.Id.Id == 3204);
    }

    [Fact]
    public async Task Deleting_a_required_root_keeps_the_values_and_the_fallback_file_and_logs_once()
    {
        IConfigurationRoot root = await BuildAsync();
        ((CoordinationConfigurationProvider)root.Providers.Single()).Log.Attach(new FakeLogger(_log));

        await DeleteRootAsync();
        await ReadAgainAsync(root);
        await ReadAgainAsync(root);

        Assert.Equal("19", root["vat"]);
        Assert.Contains("19", await ReadFileAsync(), StringComparison.Ordinal);
        Assert.Equal(1, _log.Text().Split("could not be loaded").Length - 1);
        await _client.CreateAsync("/config/vat", "20"u8.ToArray(), new() { CreateParents = true });
        await UntilAsync(() => root["vat"] == "20", "the recreated root is loaded");
    }

    [Fact]
    public async Task Values_from_the_fallback_file_survive_reloads_while_the_configuration_root_is_missing()
    {
        ((IDisposable)await BuildAsync()).Dispose();
        await DeleteRootAsync();

        IConfigurationRoot again = await BuildAsync();
        await ReadAgainAsync(again);

        Assert.Equal("19", again["vat"]);
        Assert.Contains("19", await ReadFileAsync(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task Deleting_the_last_key_empties_the_fallback_file_unless_the_root_is_deleted_too(bool optional, bool withRoot)
    {
        IConfigurationRoot root = await BuildAsync(source => source.Optional = optional);

        await _client.DeleteAsync("/config/vat");
        if (withRoot)
            await _client.DeleteAsync("/config");

        await UntilAsync(() => root["vat"] is null, "the value is gone");
        await ReadAgainAsync(root);
        Assert.Equal(withRoot, (await ReadFileAsync()).Contains("19", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Without_ReloadOnChange_fallback_values_are_used_until_the_first_successful_load(bool withoutRoot)
    {
        ((IDisposable)await BuildAsync()).Dispose();
        if (withoutRoot)
            await DeleteRootAsync();
        else
            await _client.SetAsync("/config/vat", "-1"u8.ToArray());

        IConfigurationRoot again = await BuildAsync(static source =>
        {
            source.ReloadOnChange = false;
            source.Validate = static values => ArgumentOutOfRangeException.ThrowIfNegativeOrZero(values.GetValue<int>("vat"));
        });
        Assert.Equal("19", again["vat"]);
        if (withoutRoot)
            await _client.CreateAsync("/config/vat", "20"u8.ToArray(), new() { CreateParents = true });
        else
            await _client.SetAsync("/config/vat", "20"u8.ToArray());

        await UntilAsync(() => again["vat"] == "20", "the first load succeeds");

        // Without ReloadOnChange, the configuration source closes its client after the first successful load. Wait for that.
        await RecipeFixture.UntilCancelledAsync(_latest!.Session.Lost);
    }

    [Fact]
    public async Task A_required_source_fails_at_startup_if_its_fallback_file_is_empty()
    {
        await File.WriteAllTextAsync(FallbackFile, "{}", TestContext.Current.CancellationToken);
        await DeleteRootAsync();

        await Assert.ThrowsAsync<InvalidOperationException>(() => BuildAsync());
    }

    private static Task UntilAsync(Func<bool> condition, string what) => RecipeFixture.UntilAsync(condition, what);

    private Task<string> ReadFileAsync() => File.ReadAllTextAsync(FallbackFile, TestContext.Current.CancellationToken);

    /// <summary>Deletes the whole root in one transaction, to simulate a server that restarts with an empty disk.</summary>
    private async Task DeleteRootAsync() =>
        Assert.True((await _client.BeginTransaction().Delete("/config/vat").Delete("/config").TryCommitAsync()).Committed);

    /// <summary>Reloads twice. Loads are sequential, so the start of the second load proves that the first was applied.</summary>
    private async Task ReadAgainAsync(IConfigurationRoot root)
    {
        for (int i = 0; i < 2; i++)
        {
            int before = Volatile.Read(ref _readings);
            root.Reload();
            await UntilAsync(() => Volatile.Read(ref _readings) > before, "the source reads again");
        }
    }

    private async Task<IConfigurationRoot> BuildAsync(Action<CoordinationConfigurationSource>? configure = null)
    {
        FakeClient client = _latest = _fixture.NewClient();
        client.Before = (step, path, _) =>
        {
            if (step == "get" && path == "/config" && client == _latest)
                Interlocked.Increment(ref _readings);
            return Task.CompletedTask;
        };
        var source = new CoordinationConfigurationSource
        {
            Root = "/config",
            ReloadDelay = TimeSpan.FromMilliseconds(5),
            ConnectTimeout = Hang.Limit,
            FallbackFile = FallbackFile,
            Dependencies = { ClientFactory = _ => client },
        };
        configure?.Invoke(source);
        IConfigurationRoot root = await Task.Run(() => new ConfigurationBuilder().Add(source).Build());
        _roots.Add((IDisposable)root);
        return root;
    }
}
