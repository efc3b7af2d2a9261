using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Coordination.Recipes.Tests;

public sealed class StartingValuesTests : HostFixture
{
    [Theory]
    [InlineData("bad ok", "ok ok", true)]
    [InlineData("bad ok", null, false)]
    [InlineData("bad new", "bad old", false)]
    [InlineData("bad bad", "bad ok", true)]
    [InlineData("ok fatal", "bad ok", true)]
    [InlineData("bad ok", "ok fatal", false)]
    public async Task Host_prefers_a_fallback_file_that_avoids_a_violation_and_otherwise_only_warns(string stored, string? file, bool usesFile)
    {
        await WriteAsync("/config", Json(stored));
        if (file is not null)
            await File.WriteAllTextAsync(Fallback, Json(file));

        using IHost host = Build();

        string? expected = usesFile ? file : stored;
        Assert.Equal((expected, expected), ($"{ConfigurationOf(host)["a"]} {ConfigurationOf(host)["b"]}", $"{Saved()["a"]} {Saved()["b"]}"));
        Assert.Equal(usesFile ? HealthStatus.Degraded : HealthStatus.Healthy, await HealthAsync(host));
        Assert.Equal(usesFile ? RolloutState.Rejected : RolloutState.Applied, await SettledAsync());
        Assert.Equal(usesFile, Log.Text().Contains("last known values", StringComparison.Ordinal));
        Assert.Contains("is invalid.", Log.Text(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Violation_that_the_host_started_with_blocks_no_change_until_it_was_fixed_once()
    {
        await WriteAsync("/config", Json("bad 1"));
        using IHost host = Build();

        foreach ((string next, string saved) in new[] { ("bad 2", "bad 2"), ("bad bad", "bad 2"), ("ok 3", "ok 3"), ("bad 3", "ok 3") })
        {
            await WriteAsync("/config", Json(next));

            Assert.Equal(next == saved ? RolloutState.Applied : RolloutState.Rejected, await SettledAsync());
            Assert.Equal(next == saved ? HealthStatus.Healthy : HealthStatus.Degraded, await HealthAsync(host));
            Assert.Equal((next, saved), ($"{ConfigurationOf(host)["a"]} {ConfigurationOf(host)["b"]}", $"{Saved()["a"]} {Saved()["b"]}"));
        }
    }

    [Fact]
    public async Task Stored_value_that_breaks_options_is_saved_only_if_the_host_starts_with_it()
    {
        await WriteAsync("/config", Json("fatal ok"));
        using IHost host = Build();
        Assert.False(File.Exists(Fallback));

        await host.StartAsync();

        await UntilAsync(() => File.Exists(Fallback), "the values are saved");
    }

    private static string Json(string values) => $$"""{"a":"{{values.Split(' ')[0]}}","b":"{{values.Split(' ')[1]}}"}""";

    private async Task<RolloutState> SettledAsync() =>
        Assert.Single(await (await ConfigurationRollout.BeginAsync(Writer, "/config")).WaitAsync(Hang.Limit)).State;

    private IHost Build() => BuildHost(
        static builder => builder.Services.AddSingleton<IConfigurationCheck>(static s => new WordCheck(s.GetRequiredService<IConfiguration>())),
        source => (source.FallbackFile, source.Layout, source.Optional) = (Fallback, ConfigurationLayout.JsonDocument, true));

    private sealed class WordCheck(IConfiguration configuration) : IConfigurationCheck
    {
        public IEnumerable<ConfigurationViolation> Violations() =>
            from pair in configuration.AsEnumerable()
            where pair.Value is "bad" or "fatal"
            select new ConfigurationViolation(pair.Key + pair.Value, [pair.Key], $"{pair.Key} is invalid.")
            {
                Error = pair.Value == "fatal" ? new FormatException() : null,
            };
    }
}
