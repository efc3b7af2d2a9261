using System.ComponentModel.DataAnnotations;
using Coordination.Testing;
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
    public async Task Options_prefer_a_fallback_file_that_avoids_a_violation_and_otherwise_only_warn(string stored, string? file, bool usesFile)
    {
        await WriteAsync("/config", Json(stored));
        if (file is not null)
            await File.WriteAllTextAsync(Fallback, Json(file));

        using IHost host = Build();

        string? expected = usesFile ? file : stored;
        Assert.Equal((expected, expected), ($"{Current<Text>(host).W.A} {Current<Text>(host).W.B}", $"{Saved()["w:a"]} {Saved()["w:b"]}"));
        Assert.Equal(stored, $"{ConfigurationOf(host)["w:a"]} {ConfigurationOf(host)["w:b"]}");
        Assert.Equal(usesFile ? HealthStatus.Degraded : HealthStatus.Healthy, await HealthAsync(host));
        Assert.Equal(usesFile ? RolloutState.Rejected : RolloutState.Applied, await SettledAsync());
        Assert.Equal(usesFile, Log.Text().Contains("last valid values", StringComparison.Ordinal));
        Assert.Contains("is invalid", Log.Text(), StringComparison.Ordinal);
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
            Assert.Equal((next, saved), ($"{ConfigurationOf(host)["w:a"]} {ConfigurationOf(host)["w:b"]}", $"{Saved()["w:a"]} {Saved()["w:b"]}"));
        }
    }

    private static string Json(string values) => $$"""{"w:a":"{{values.Split(' ')[0]}}","w:b":"{{values.Split(' ')[1]}}"}""";

    private async Task<RolloutState> SettledAsync() =>
        Assert.Single(await (await ConfigurationRollout.BeginAsync(Writer, "/config")).WaitAsync(Hang.Limit)).State;

    private IHost Build() => BuildHost(
        static builder => builder.AddLiveOptions<Text>("").Services.AddOptions<Text>().Validate(static text => text.W.B != "fatal"),
        source => (source.FallbackFile, source.Layout, source.Optional) = (Fallback, ConfigurationLayout.JsonDocument, true));

    public sealed class Text
    {
        public Words W { get; } = new();
    }

    public sealed class Words
    {
        [DeniedValues("bad")]
        public string? A { get; set; }

        [DeniedValues("bad")]
        public string? B { get; set; }
    }
}
