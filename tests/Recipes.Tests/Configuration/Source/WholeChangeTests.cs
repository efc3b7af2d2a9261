using Coordination.Client;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Coordination.Recipes.Tests;

public sealed class WholeChangeTests : HostFixture
{
    private static readonly string[] Keys = ["a", "b", "c"];

    [Fact]
    public async Task A_configuration_change_is_applied_only_after_ReloadDelay()
    {
        await WriteKeysAsync();
        var time = new ObservedTimeProvider();
        TimeSpan delay = default;
        using IHost host = BuildHost(configure: source => (source.Dependencies.Time, delay) = (time, source.ReloadDelay));
        Assert.InRange(delay.TotalMilliseconds, 1, 25);

        await Writer.DeleteAsync("/config/a");
        await time.WaitForTimerAsync(delay);

        Assert.Equal("1", ConfigurationOf(host)["a"]);
        await time.AdvanceUntilAsync(delay, () => ConfigurationOf(host)["a"] is null, "the delete is applied");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_fallback_file_keeps_all_values_if_the_keys_and_then_the_root_are_deleted_one_by_one(bool optional)
    {
        await WriteKeysAsync();
        using IHost host = BuildHost(configure: source =>
            (source.FallbackFile, source.Optional, source.Dependencies.Time) = (Fallback, optional, new ObservedTimeProvider()));
        IConfigurationRoot configuration = ConfigurationOf(host);

        foreach (string path in Keys.Select(static key => $"/config/{key}").Append("/config"))
        {
            await Writer.DeleteAsync(path);
            configuration.Reload();
        }

        Assert.Equal(Keys, Saved().Keys);
        Assert.All(Keys, key => Assert.Equal(optional ? null : "1", configuration[key]));
        Assert.Equal(optional ? HealthStatus.Healthy : HealthStatus.Degraded, await HealthAsync(host));

        await WriteAsync("/config", "");
        configuration.Reload();
        Assert.Equal(optional ? null : "1", configuration["a"]);

        await WriteAsync("/config/b", "2");
        configuration.Reload();
        Assert.Equal((null, "2"), (configuration["a"], configuration["b"]));
        Assert.Equal(["b"], Saved().Keys);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Deleting_the_root_does_not_restore_a_key_that_was_deleted_earlier(bool isFollowedByWrite)
    {
        await WriteKeysAsync();
        var time = new ObservedTimeProvider();
        using IHost host = BuildHost(configure: source => source.Dependencies.Time = time);
        await Writer.DeleteAsync("/config/a");
        ConfigurationOf(host).Reload();
        if (isFollowedByWrite)
            await WriteAsync("/config/b", "2");
        else
            time.Advance(TimeSpan.FromMinutes(1));
        ConfigurationOf(host).Reload();

        foreach (string path in (string[])["/config/c", "/config/b", "/config"])
        {
            await Writer.DeleteAsync(path);
            ConfigurationOf(host).Reload();
        }

        Assert.Equal((null, "1"), (ConfigurationOf(host)["a"], ConfigurationOf(host)["c"]));
    }

    [Fact]
    public async Task Source_wrapped_in_another_configuration_provider_loads_and_reloads()
    {
        await WriteKeysAsync();
        HostApplicationBuilder builder = NewBuilder(Server.ConnectionString, "/config");
        var wrapper = new Wrapper([.. builder.Configuration.Sources]);
        builder.Configuration.Sources.Clear();
        builder.Configuration.Sources.Add(wrapper);

        using IHost host = builder.Build();

        Assert.Equal("1", builder.Configuration["a"]);
        await WriteAsync("/config/a", "2");
        await UntilAsync(() => builder.Configuration["a"] == "2", "the change arrives");
        Assert.Contains("Loaded configuration", Log.Text(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Concurrent_writers_never_corrupt_a_shared_fallback_file()
    {
        var log = new ConfigurationLog();
        log.Attach(new Microsoft.Extensions.Logging.Testing.FakeLogger(Log));
        var file = new FallbackFile(Fallback, log);
        file.Write(new Dictionary<string, string?> { ["a"] = "1" });
        using var start = new Barrier(2);

        await Task.WhenAll(((int[])[10, 20_000]).Select(size => Task.Factory.StartNew(
            () =>
            {
                start.SignalAndWait();
                for (int i = 0; i < 50; i++)
                {
                    file.Write(new Dictionary<string, string?> { ["a"] = new('x', size) });
                    Assert.NotNull(file.TryRead());
                }
            },
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default)));

        // Windows refuses to replace a file that is being read. The provider retries such a write.
        if (OperatingSystem.IsWindows())
            Assert.All(Log.GetSnapshot(), static record => Assert.True(record.Exception is IOException or UnauthorizedAccessException));
        else
            Assert.Empty(Log.Problems());
        Assert.Equal([Fallback], Directory.GetFiles(Server.DataDirectory, "fallback*"));
    }

    [Fact]
    public void New_fallback_file_is_owner_only_and_an_existing_one_keeps_its_permissions()
    {
        if (OperatingSystem.IsWindows())
        {
            Assert.Skip("Windows has no file modes.");
            return;
        }

        const UnixFileMode Private = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        const UnixFileMode Shared = Private | UnixFileMode.GroupRead | UnixFileMode.GroupWrite;
        var file = new FallbackFile(Fallback, new());
        file.Write(new Dictionary<string, string?> { ["a"] = "1" });
        Assert.Equal(Private, File.GetUnixFileMode(Fallback));

        File.SetUnixFileMode(Fallback, Shared);
        file.Write(new Dictionary<string, string?> { ["a"] = "2" });

        Assert.Equal((Shared, "2"), (File.GetUnixFileMode(Fallback), Saved()["a"]));
    }

    [Theory]
    [InlineData("127.0.0.1:port", false)]
    [InlineData("", false)]
    [InlineData("127.0.0.1:port", true)]
    public async Task Malformed_connection_string_fails_even_with_Optional_or_a_fallback_file(string connectionString, bool hasFallback)
    {
        await File.WriteAllTextAsync(Fallback, """{"a":"1"}""");
        IConfigurationBuilder builder = new ConfigurationBuilder().AddCoordination(
            connectionString, "/config", source => (source.Optional, source.FallbackFile) = (true, hasFallback ? Fallback : null));

        string message = Assert.Throws<InvalidOperationException>(builder.Build).Message;

        Assert.Contains("ConnectionString", message, StringComparison.Ordinal);
        Assert.DoesNotContain("Optional", message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("document")]
    [InlineData("nested")]
    [InlineData("extra")]
    [InlineData("name")]
    public async Task Configuration_key_that_is_nested_too_deeply_is_rejected(string form)
    {
        string key = string.Join(':', Enumerable.Repeat("k", 2000));
        bool isDocument = form is "document" or "nested";
        await WriteAsync(isDocument ? "/config" : "/config/a", isDocument ? """{"a":1}""" : "1");
        IConfigurationRoot root = await BuildAsync(source => source.Layout = isDocument ? ConfigurationLayout.JsonDocument : default);

        await (form switch
        {
            "name" => WriteAsync($"/config/{key}", "1"),
            "nested" => WriteAsync("/config", string.Concat(Enumerable.Repeat("""{"k":""", 2000)) + "1" + new string('}', 2000)),
            _ => WriteAsync(isDocument ? "/config" : "/config/:extra-keys", $$"""{"{{key}}":1}"""),
        });
        root.Reload();

        Assert.Equal(("1", null), (root["a"], root[key]));
        Assert.Contains(" levels", Assert.Single(Log.Problems()), StringComparison.Ordinal);
    }

    private async Task WriteKeysAsync() => await Task.WhenAll(Keys.Select(key => Writer.CreateOrSetAsync($"/config/{key}", "1").AsTask()));

    /// <summary>
    /// A configuration source that wraps other sources and hides their providers, as libraries that resolve placeholders do.
    /// </summary>
    private sealed class Wrapper(IConfigurationSource[] sources) : IConfigurationSource
    {
        public IConfigurationProvider Build(IConfigurationBuilder builder) =>
            new WrappingProvider(new([.. sources.Select(source => source.Build(builder))]));
    }

    private sealed class WrappingProvider(ConfigurationRoot inner) : ConfigurationProvider, IDisposable
    {
        public override bool TryGet(string key, out string? value) => (value = inner[key]) is not null;

        public void Dispose() => inner.Dispose();
    }
}
