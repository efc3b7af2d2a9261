using System.Text.Json;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Coordination.Recipes.Tests;

public sealed class FallbackOwnerTests : HostFixture
{
    private string Folder => Path.Combine(Server.DataDirectory, "state", "orders");

    [Theory]
    [InlineData("/shop", "/config", "Production", true)]
    [InlineData("/shop/", "/config", "production", true)]
    [InlineData("/shop", "/secrets", "Production", false)]
    [InlineData("/billing", "/config", "Production", false)]
    [InlineData("/shop", "/config", "Development", false)]
    public async Task File_serves_only_the_root_chroot_and_environment_that_wrote_it(string chroot, string root, string environment, bool serves)
    {
        await WriteAsync($"{chroot.TrimEnd('/')}{root}/Db", "saved");
        HostApplicationBuilder writer = NewBuilder(Server.ConnectionString + chroot, root, configure: source => source.FallbackFile = Fallback);
        writer.Environment.EnvironmentName = environment;
        writer.Build().Dispose();

        await using Server.EmbeddedLink otherServers = Server.OpenLink();
        otherServers.Block();
        HostApplicationBuilder builder = NewBuilder($"{otherServers.ConnectionString}/shop", "/config", configure: source =>
            (source.FallbackFile, source.ConnectTimeout) = (Fallback, TimeSpan.FromMilliseconds(20)));
        Exception? error = Record.Exception(() =>
        {
            using IHost host = builder.Build();
            Assert.Equal("saved", builder.Configuration["Db"]);
        });

        Assert.Equal(serves ? null : typeof(InvalidOperationException), error?.GetType());
        Assert.Equal(!serves, Log.GetSnapshot().Any(static record => record.Id.Id == 3230));
    }

    [Fact]
    public async Task Source_with_its_own_connection_string_does_not_use_the_file_of_another_environment()
    {
        await WriteAsync("/config/Db", "saved");
        Assert.Equal("saved", Load("Development"));
        await Writer.BeginTransaction().Delete("/config/Db").Delete("/config").TryCommitAsync();

        Assert.Equal("saved", Load("Development"));
        Assert.Throws<InvalidOperationException>(() => Load("Production"));

        string? Load(string environment)
        {
            using var configuration = new ConfigurationManager();
            configuration.AddInMemoryCollection([new(HostDefaults.EnvironmentKey, environment)]);
            configuration.AddCoordination(Server.ConnectionString, "/config", source => (source.FallbackFile, source.ConnectTimeout) = (Fallback, Hang.Limit));
            return configuration["Db"];
        }
    }

    [Fact]
    public async Task File_has_no_entry_that_the_previous_release_would_read_as_a_key()
    {
        await WriteAsync("/config/Db", "1");
        BuildHost(configure: source => source.FallbackFile = Fallback).Dispose();

        Dictionary<string, string> entries = JsonSerializer.Deserialize<Dictionary<string, string>>(await File.ReadAllTextAsync(Fallback))!;

        Assert.Equal("Db", Assert.Single(entries.Keys, static name => !name.StartsWith(":added:", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("fallback.json", true)]
    [InlineData("state/../fallback.json", true)]
    [InlineData("other.json", false)]
    public void Two_sources_with_one_file_are_refused(string second, bool isRefused)
    {
        Exception? error = Record.Exception(() => NewBuilder(
            Server.ConnectionString,
            "/config",
            builder => builder.AddConfiguration("/secrets", source => source.FallbackFile = Path.Combine(Server.DataDirectory, second)),
            source => source.FallbackFile = Fallback));

        Assert.Equal(isRefused, error?.Message.Contains("/config and /secrets", StringComparison.Ordinal) == true);
    }

    [Fact]
    public async Task Directory_gives_each_application_chroot_and_root_a_file_even_if_the_root_is_empty()
    {
        (string Application, string Chroot, string Value)[] hosts = [("api", "/a-b", "1"), ("worker", "/a-b", "2"), ("api", "/a/b", "3")];
        foreach ((string application, string chroot, string value) in hosts)
        {
            await WriteAsync($"{chroot}/config/Db", value);
            await WriteAsync($"{chroot}/runtime", "");
            Assert.Equal(value, Start(application, chroot, Hang.Limit));
        }

        await Server.StopAsync();

        Assert.Equal(6, Directory.GetFiles(Folder).Length);
        Assert.All(hosts, host => Assert.Equal(host.Value, Start(host.Application, host.Chroot, TimeSpan.FromMilliseconds(20))));
    }

    [Theory]
    [InlineData(false, null)]
    [InlineData(true, "1")]
    public async Task Removing_the_last_key_empties_the_file_but_a_new_root_does_not(bool isRootNew, string? expected)
    {
        await WriteAsync("/config", "");
        await WriteAsync("/runtime", "");
        Assert.Null(Start("api", "", Hang.Limit));
        await WriteAsync("/config/Db", "1");
        Assert.Equal("1", Start("api", "", Hang.Limit));
        await Writer.DeleteAsync("/config/Db");
        if (isRootNew)
        {
            await Writer.DeleteAsync("/config");
            await WriteAsync("/config", "");
        }

        Assert.Null(Start("api", "", Hang.Limit));

        await Server.StopAsync();

        Assert.Equal(expected, Start("api", "", TimeSpan.FromMilliseconds(20)));
    }

    [Fact]
    public async Task A_folder_that_cannot_be_written_causes_one_warning_until_it_works_again()
    {
        string folder = Path.Combine(Server.DataDirectory, "blocked");
        await WriteAsync("/config/Db", "0");
        await File.WriteAllTextAsync(folder, "");
        using IHost host = BuildHost(configure: source => source.FallbackFile = Path.Combine(folder, "values.json"));

        await StoreAsync("1", warnings: 1);
        await StoreAsync("2", warnings: 1);
        File.Delete(folder);
        await StoreAsync("3", warnings: 1);
        Directory.Delete(folder, recursive: true);
        await File.WriteAllTextAsync(folder, "");
        await StoreAsync("4", warnings: 2);

        async Task StoreAsync(string value, int warnings)
        {
            ConfigurationRollout rollout = await ConfigurationRollout.BeginAsync(Writer, "/config");
            await WriteAsync("/config/Db", value);
            await rollout.WaitAsync(Hang.Limit);
            Assert.Equal(warnings, Log.GetSnapshot().Count(static record => record.Id.Id == 3204));
        }
    }

    [Fact]
    public async Task FallbackFile_takes_precedence_over_the_directory()
    {
        await WriteAsync("/config/Db", "1");
        HostApplicationBuilder builder = NewBuilder(Server.ConnectionString, "/config", configure: source => source.FallbackFile = Fallback);
        builder.Configuration["Coordination:FallbackDirectory"] = Folder;

        using IHost host = builder.Build();

        Assert.Equal(("1", false), (Saved()["Db"], Directory.Exists(Folder)));
    }

    private string? Start(string application, string chroot, TimeSpan timeout)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { ApplicationName = application });
        builder.Configuration["Coordination:FallbackDirectory"] = Folder;
        builder.Services.AddCoordination(Server.ConnectionString + chroot).UseTestClock()
            .AddConfiguration("/config", source => source.ConnectTimeout = timeout)
            .AddConfiguration("/runtime", source => source.ConnectTimeout = timeout);
        using IHost host = builder.Build();
        return builder.Configuration["Db"];
    }
}
