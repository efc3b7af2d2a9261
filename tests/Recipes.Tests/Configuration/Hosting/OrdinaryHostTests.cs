using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Primitives;
using Polly.CircuitBreaker;

namespace Coordination.Recipes.Tests;

public sealed class OrdinaryHostTests : HostFixture
{
    [Fact]
    public async Task Value_that_makes_a_listener_throw_is_not_saved_and_degrades_health()
    {
        await WriteAsync("/config/a", "1");
        using IHost host = BuildHost(configure: source => source.FallbackFile = Fallback);
        IConfigurationRoot configuration = ConfigurationOf(host);
        using IDisposable listener = ChangeToken.OnChange(configuration.GetReloadToken, () => configuration.GetValue<int>("a"));

        await WriteAsync("/config/a", "x");
        await UntilAsync(() => configuration["a"] == "x", "plain configuration changes");
        await Task.Run(configuration.Providers.Last().Load);

        Assert.Equal(("1", HealthStatus.Degraded), (Saved()["a"], await HealthAsync(host)));
        await WriteAsync("/config/a", "2");
        await UntilAsync(() => Saved()["a"] == "2", "the valid value is saved");
        Assert.Equal(HealthStatus.Healthy, await HealthAsync(host));
    }

    [Fact]
    public async Task In_Development_keys_read_before_Build_are_named_if_their_stored_value_differs()
    {
        foreach (string key in (string[])["ConnectionStrings/Db", "Same", "Unread", "Hosts/0", "Required/More"])
            await WriteAsync($"/config/{key}", "hunter2");
        HostApplicationBuilder builder = NewBuilder(Server.ConnectionString, "/config");
        builder.Environment.EnvironmentName = Environments.Development;
        builder.Configuration["Same"] = builder.Configuration["Required:Local"] = "hunter2";
        _ = (builder.Configuration.GetConnectionString("Db"), builder.Configuration["Same"], builder.Configuration["Absent"]);
        _ = (builder.Configuration.GetSection("Hosts").Get<string[]>(), builder.Configuration.GetRequiredSection("Required"));

        using IHost host = builder.Build();

        Assert.Equal(["ConnectionStrings:Db", "Hosts:0"], Log.Problems().Select(static line => line.Split('\'')[1]), StringComparer.Ordinal);
        Assert.Contains("'Hosts:0' was not loaded yet when its section was read", Log.Text(), StringComparison.Ordinal);
        Assert.Contains("LoadImmediately", Log.Text(), StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", Log.Text(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Key_that_is_set_before_Build_stays_until_its_stored_value_changes(bool immediately)
    {
        await WriteAsync("/config/a", "stored");
        HostApplicationBuilder builder =
            NewBuilder(Server.ConnectionString, "/config", configure: source => (source.FallbackFile, source.LoadImmediately) = (Fallback, immediately));
        builder.Configuration["a"] = builder.Configuration["s:b"] = "code";

        using IHost host = builder.Build();
        await WriteAsync("/config/Other", "1");
        await UntilAsync(() => Saved().ContainsKey("Other"), "another key changes");

        Assert.Equal(["Other=1", "a=code", "applicationName=shop", "s:b=code", "s=(null)"], Dump(builder.Configuration));
        Assert.Equal(["1", "stored"], Saved().Values);
        Assert.Contains("'a' has no effect, because the application assigns", Assert.Single(Log.Problems()), StringComparison.Ordinal);
        await WriteAsync("/config/a", "changed");
        await UntilAsync(() => builder.Configuration["a"] == "changed", "the stored change applies");
    }

    [Fact]
    public async Task Health_probe_does_not_wait_for_a_connection_after_a_start_from_the_fallback_file()
    {
        await File.WriteAllTextAsync(Fallback, """{"a":"1"}""");
        await WriteAsync("/config/a", "2");
        await using Server.EmbeddedLink link = Server.OpenLink();
        link.Block();
        var clock = new ObservedTimeProvider();
        HostApplicationBuilder builder = NewBuilder(link.ConnectionString, "/config", builder => builder.AddHealthCheck().UseTestClock(clock), source =>
            (source.FallbackFile, source.ConnectTimeout) = (Fallback, TimeSpan.FromMilliseconds(50)));
        builder.Configuration["a"] = "code";
        using IHost host = builder.Build();

        Task<HealthStatus> probe = HealthAsync(host);
        await clock.AdvanceToTimerAsync(TimeSpan.FromMilliseconds(250));

        Assert.Equal(HealthStatus.Degraded, await probe.WaitAsync(Hang.Limit));
        link.Restore();
        await RecipeFixture.UntilAsync(async () => await HealthAsync(host) == HealthStatus.Healthy, "the host is healthy");
        Assert.Equal("code", builder.Configuration["a"]);
    }

    [Fact]
    public async Task Production_source_settings_neither_break_a_test_host_nor_carry_state()
    {
        await File.WriteAllTextAsync(Fallback, """{"a":"earlier"}""");
        using IHost host = NewBuilder("", "/config", static builder => builder.Services.AddEmbeddedCoordinationServer(), source =>
        {
            (source.FallbackFile, source.ConnectTimeout) = (Fallback, TimeSpan.FromTicks(1));
            source.Validate = static values => values.GetRequiredSection("a");
        }).Build();
        Assert.Equal((null, HealthStatus.Healthy), (ConfigurationOf(host)["a"], await HealthAsync(host)));

        await host.Services.GetRequiredService<ICoordinationClient>().CreateAsync("/config/a", "1"u8.ToArray(), new() { CreateParents = true });
        await UntilAsync(() => ConfigurationOf(host)["a"] == "1", "the value is loaded");
        await host.Services.GetRequiredService<ICoordinationClient>().SetAsync("/config/a", "2"u8.ToArray());
        await UntilAsync(() => ConfigurationOf(host)["a"] == "2", "the first change is complete");

        Assert.Equal("earlier", Saved()["a"]);
    }

    [Theory]
    [InlineData(true, "1")]
    [InlineData(false, null)]
    public async Task Build_tools_write_nothing_and_only_dotnet_ef_loads(bool isEntityFramework, string? expected)
    {
        await WriteAsync("/config/a", "1");
        BuildTool.Simulated.Value = isEntityFramework ? BuildTool.EntityFramework : BuildTool.OpenApi;

        using IHost host = BuildHost(configure: source => source.FallbackFile = Fallback);

        Assert.Equal(expected, ConfigurationOf(host)["a"]);
        Assert.Equal(isEntityFramework, host.Services.GetRequiredService<ICoordinationClient>().Session.Id != 0);
        Assert.Null(await Writer.ExistsAsync("/:config-status"));
        Assert.False(File.Exists(Fallback));
        Assert.Empty(Log.Problems());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Transient_failure_at_startup_is_retried(bool isThrottled)
    {
        await using var fixture = new FakeFixture();
        FakeClient client = fixture.NewClient();
        await client.CreateAsync("/config/a", "1"u8.ToArray(), new() { CreateParents = true });
        FailOnce(client, isThrottled ? new CoordinationException(ErrorCode.ThrottledOp, "Throttled.") : new BrokenCircuitException());

        Assert.Equal("1", (await BuildAsync(source => source.Dependencies.ClientFactory = _ => client))["a"]);
    }

    [Theory]
    [InlineData(typeof(BrokenCircuitException))]
    [InlineData(typeof(OperationCanceledException))]
    [InlineData(typeof(ObjectDisposedException))]
    public async Task No_exception_type_ends_the_reloading(Type type)
    {
        await using var fixture = new FakeFixture();
        FakeClient client = fixture.NewClient();
        await client.CreateAsync("/config/a", "1"u8.ToArray(), new() { CreateParents = true });
        var time = new ObservedTimeProvider();
        IConfigurationRoot configuration = await BuildAsync(source => (source.Dependencies.ClientFactory, source.Dependencies.Time) = (_ => client, time));
        FailOnce(client, (Exception)Activator.CreateInstance(type, "Other")!);

        await fixture.NewClient().SetAsync("/config/a", "2"u8.ToArray());
        await time.AdvanceToTimerAsync(TimeSpan.FromSeconds(1));

        await UntilAsync(() => configuration["a"] == "2", "the read is retried");
        Assert.Single(Log.Problems());
    }

    private static void FailOnce(FakeClient client, Exception failure)
    {
        int calls = 0;
        client.Before = (_, _, _) => Interlocked.Increment(ref calls) == 1 ? Task.FromException(failure) : Task.CompletedTask;
    }
}
