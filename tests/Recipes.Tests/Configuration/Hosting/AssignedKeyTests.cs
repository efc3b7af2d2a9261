using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Coordination.Recipes.Tests;

/// <summary>An assignment before <c>Build()</c> has the result that it would have if the stored values were a JSON file.</summary>
public sealed class AssignedKeyTests : HostFixture
{
    private const string Key = "Jwt:Key";

    private static readonly (string? Local, string Environment)[] Hosts =
        [(null, "Development"), ("", "Development"), ("local", "Development"), ("local", "Production")];

    private static readonly Dictionary<string, Action<IConfiguration>> Programs = new(StringComparer.Ordinal)
    {
        ["unset variable"] = static c => c[Key] = c["Unset"] ?? c[Key],
        ["set variable"] = static c => c[Key] = c["Other"] ?? c[Key],
        ["default"] = static c => c[Key] ??= "default",
        ["GetValue of a set variable"] = static c => c[Key] = c.GetValue("Other", c[Key]),
        ["section and other case"] = static c => c.GetSection("JWT")["key"] = c.GetValue(Key, "default"),
        ["equal override after other reads"] = static c => _ = (c[Key], c["Unset"], c[Key] = new string("local".AsSpan())),
        ["same literal after other reads"] = static c => _ = (c[Key], c["Unset"], c[Key] = "local"),
        ["default twice"] = static c => _ = (c[Key] ??= "default", c[Key] = c[Key]),
        ["override with the local value"] = static c => c[Key] = "local",
        ["override, then default"] = static c => _ = (c[Key] = "code", c[Key] = c["Unset"] ?? c[Key]),
        ["default, then override"] = static c => _ = (c[Key] = c[Key] ?? "default", c[Key] = "code"),
        ["override after other reads"] = static c => _ = (c[Key], c["Unset"], c[Key] = "code"),
        ["override after a listing"] = static c => _ = (c[Key], c.GetChildren(), c[Key] = "code"),
    };

    public static TheoryData<string> Names => [.. Programs.Keys];

    [Theory]
    [MemberData(nameof(Names))]
    public async Task Assignment_has_the_same_result_as_with_a_source_that_is_already_loaded(string program)
    {
        await WriteAsync("/config/Jwt/Key", "stored");
        foreach ((string? local, string environment) in Hosts)
        {
            using var loaded = new ConfigurationManager();
            loaded.AddInMemoryCollection([new(Key, "stored"), new("Other", "other")]);
            HostApplicationBuilder builder = WithLocalValue(local, environment);

            Programs[program](loaded);
            Programs[program](builder.Configuration);
            using IHost host = builder.Build();

            Assert.Equal((local, environment, loaded[Key]), (local, environment, builder.Configuration[Key]));
        }
    }

    [Fact]
    public async Task A_default_that_loses_to_the_stored_value_causes_a_warning()
    {
        await WriteAsync("/config/Jwt/Key", "stored");

        HostApplicationBuilder builder = WithLocalValue(null);
        builder.Configuration[Key] ??= "default";
        using IHost host = builder.Build();
        await host.StartAsync();

        await UntilAsync(() => Log.Problems().Any(static text => text.Contains("counts as a default", StringComparison.Ordinal)), "the instance warns");
    }

    [Fact]
    public async Task A_local_value_that_is_written_back_after_another_read_is_an_override_with_a_warning()
    {
        await WriteAsync("/config/Jwt/Key", "stored");
        HostApplicationBuilder builder = WithLocalValue("local");

        builder.Configuration[Key] = builder.Configuration.GetValue("Unset", builder.Configuration[Key]);
        using IHost host = builder.Build();

        Assert.Equal("local", builder.Configuration[Key]);
        Assert.Contains(Log.Problems(), static text => text.Contains("assigns this key", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("local")]
    [InlineData("")]
    public async Task Override_stays_after_a_read_that_returned_another_value(string local)
    {
        await WriteAsync("/config/Jwt/Key", "stored");
        HostApplicationBuilder builder = WithLocalValue(local);

        Assert.Equal(local, builder.Configuration[Key]);
        builder.Configuration[Key] = "code";
        using IHost host = builder.Build();

        Assert.Equal("code", builder.Configuration[Key]);
    }

    [Fact]
    public async Task Default_yields_to_each_of_two_sources_and_returns_when_the_key_is_deleted()
    {
        await WriteAsync("/config/a", "first");
        await WriteAsync("/second/b", "second");
        HostApplicationBuilder builder = NewBuilder(Server.ConnectionString, "/config", static builder => builder.AddConfiguration("/second"));
        builder.Environment.EnvironmentName = Environments.Development;
        string[] keys = ["a", "b", "c"];

        Array.ForEach(keys, key => builder.Configuration[key] ??= "default");
        using IHost host = builder.Build();

        Assert.Equal(["first", "second", "default"], keys.Select(key => builder.Configuration[key]));
        await Writer.DeleteAsync("/config/a");
        await UntilAsync(() => builder.Configuration["a"] == "default", "the default applies");
    }

    [Fact]
    public async Task Default_is_not_lost_without_another_source()
    {
        await WriteAsync("/config", "");
        HostApplicationBuilder builder = NewBuilder(Server.ConnectionString, "/config");
        while (builder.Configuration.Sources.Count > 1)
            builder.Configuration.Sources.RemoveAt(0);

        builder.Configuration[Key] ??= "default";
        using IHost host = builder.Build();

        Assert.Equal("default", builder.Configuration[Key]);
    }

    [Fact]
    public async Task With_LoadImmediately_a_default_replaces_an_empty_stored_value()
    {
        await WriteAsync("/config/Jwt/Key", "");
        HostApplicationBuilder builder = NewBuilder(Server.ConnectionString, "/config", configure: static source => source.LoadImmediately = true);

        if (string.IsNullOrEmpty(builder.Configuration[Key]))
            builder.Configuration[Key] = "default";
        using IHost host = builder.Build();

        Assert.Equal("default", builder.Configuration[Key]);
    }

    private HostApplicationBuilder WithLocalValue(string? value, string environment = "Development")
    {
        HostApplicationBuilder builder = NewBuilder(Server.ConnectionString, "/config");
        builder.Environment.EnvironmentName = environment;
        IConfigurationProvider local = ((IConfigurationRoot)builder.Configuration).Providers.First();
        local.Set(Key, value);
        local.Set("Other", "other");
        return builder;
    }
}
