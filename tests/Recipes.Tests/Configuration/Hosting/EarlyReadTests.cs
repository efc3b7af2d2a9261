using Coordination.Client;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Coordination.Recipes.Tests;

public sealed class EarlyReadTests : HostFixture
{
    private static readonly TimeSpan Brief = TimeSpan.FromMilliseconds(50);

    private CoordinationConfigurationSource _source = null!;

    [Theory]
    [InlineData("Production", "stored")]
    [InlineData("Staging", "stored")]
    [InlineData("Development", null)]
    public async Task First_read_loads_the_source_outside_Development(string environment, string? expected)
    {
        await WriteAsync("/config/ConnectionStrings/Db", "stored");
        HostApplicationBuilder builder = Builder(Server.ConnectionString);
        builder.Environment.EnvironmentName = environment;

        Assert.Equal(expected, builder.Configuration.GetConnectionString("Db"));
        using IHost host = builder.Build();

        Assert.Equal(expected is null, Log.Text().Contains("was read before the host was built", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Listing_a_section_loads_every_source_and_the_clients_own_reads_cause_no_warning()
    {
        await WriteAsync("/config/Hosts/A", "a");
        await WriteAsync("/config/Unread", "1");
        await WriteAsync("/second/Hosts/B", "b");
        HostApplicationBuilder builder = NewBuilder(Server.ConnectionString, "/config", static builder => builder.AddConfiguration("/second"));

        Assert.Equal(["a", "b"], builder.Configuration.GetSection("Hosts").GetChildren().Select(static host => host.Value));
        await WriteAsync("/config/Unread", "2");
        using IHost host = builder.Build();

        Assert.Equal("2", builder.Configuration["Unread"]);
        Assert.Empty(Log.Problems());
    }

    [Theory]
    [InlineData("saved")]
    [InlineData(null)]
    public async Task Outage_costs_one_wait(string? saved)
    {
        if (saved is not null)
            await File.WriteAllTextAsync(Fallback, """{"Db":"saved"}""");
        await Server.StopAsync();
        HostApplicationBuilder builder = Builder(Server.ConnectionString);
        (_source.FallbackFile, _source.ConnectTimeout) = (Fallback, Brief);
        Assert.Equal(saved, builder.Configuration["Db"]);
        builder.AddCoordination().AddHealthCheck().AddLocks();

        _source.ConnectTimeout = Hang.Limit * 2;
        Exception? error = await Record.ExceptionAsync(() => Task.Run(() => builder.Build().Dispose()).WaitAsync(Hang.Limit));

        Assert.Equal(saved is null ? typeof(InvalidOperationException) : null, error?.GetType());
    }

    [Theory]
    [InlineData("", "Db", false)]
    [InlineData("", "Unstored", true)]
    [InlineData("/other", "Db", false)]
    [InlineData("/other", "OnlyOther", false)]
    [InlineData("/other", "Same", true)]
    public async Task Address_that_is_set_later_applies_unless_an_early_read_got_a_wrong_value(string first, string key, bool starts)
    {
        foreach (string path in (string[])["/config/Db", "/config/Same", "/other/config/Same", "/other/config/OnlyOther"])
            await WriteAsync(path, "hunter2");
        HostApplicationBuilder builder = Builder(first.Length > 0 ? Server.ConnectionString + first : "");
        _ = builder.Configuration[key];
        builder.Services.AddCoordination(Server.ConnectionString);

        if (starts)
        {
            using IHost host = builder.Build();
            Assert.Equal("hunter2", builder.Configuration["Db"]);
            return;
        }

        string message = Assert.Throws<InvalidOperationException>(builder.Build).Message;
        Assert.Contains($"'{key}'", message, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Credentials_that_are_set_later_apply()
    {
        await Writer.AuthenticateAsync(CoordinationCredential.Digest("orders", "secret"));
        await Writer.CreateAsync("/config/Db", "stored"u8.ToArray(), new() { CreateParents = true, Acl = Protocol.Acl.Creator });
        HostApplicationBuilder builder = Builder(Server.ConnectionString);
        _ = builder.Configuration["Unstored"];
        builder.Services.AddCoordination(static options => options.Credentials.Add(CoordinationCredential.Digest("orders", "secret")));

        using IHost host = builder.Build();

        Assert.Equal("stored", builder.Configuration["Db"]);
    }

    [Fact]
    public async Task Client_whose_dependency_is_registered_after_the_read_still_starts()
    {
        await WriteAsync("/config/Db", "stored");
        HostApplicationBuilder builder = Builder(Server.ConnectionString);
        builder.Services.AddSingleton(static services => services.GetRequiredService<Func<IServiceProvider, ICoordinationClient>>()(services));
        _ = builder.Configuration["Unstored"];
        builder.Services.AddSingleton<Func<IServiceProvider, ICoordinationClient>>(static services => services.GetRequiredService<CoordinationClient>());

        using IHost host = builder.Build();

        Assert.Equal("stored", builder.Configuration["Db"]);
    }

    [Fact]
    public async Task Value_that_changes_between_the_read_and_Build_does_not_stop_the_start()
    {
        await WriteAsync("/config/Db", "1");
        HostApplicationBuilder builder = Builder(Server.ConnectionString);
        Assert.Equal("1", builder.Configuration["Db"]);
        await WriteAsync("/config/Db", "2");

        using IHost host = builder.Build();

        Assert.Contains("when the application restarts", Assert.Single(Log.Problems()), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Hook_that_reads_the_configuration_on_a_thread_of_the_client_does_not_block_the_load()
    {
        await WriteAsync("/config/Db", "stored");
        HostApplicationBuilder builder = Builder(Server.ConnectionString);
        bool hasBlocked = false;
        builder.Services.AddCoordination(_ =>
        {
            var hook = new Thread(() => builder.Configuration.GetValue<string>("Tls:Pin"));
            hook.UnsafeStart();
            hasBlocked |= !hook.Join(Hang.Limit);
        });

        Assert.Equal(("stored", false), (builder.Configuration["Db"], hasBlocked));
        builder.Build().Dispose();
    }

    [Fact]
    public async Task Reads_on_several_threads_of_the_application_all_get_the_stored_value()
    {
        await WriteAsync("/config/Db", "stored");
        HostApplicationBuilder builder = Builder(Server.ConnectionString);

        string?[] values = await Task.WhenAll(Enumerable.Range(0, 3).Select(_ => Task.Run(() => builder.Configuration["Db"])));

        Assert.All(values, static value => Assert.Equal("stored", value));
        builder.Build().Dispose();
    }

    [Theory]
    [InlineData("Trace", null)]
    [InlineData("debug", "debug")]
    [InlineData("$control", "$control")]
    public async Task Early_read_gets_no_level_that_would_make_Serilog_throw(string stored, string? expected)
    {
        await WriteAsync("/config/Serilog/MinimumLevel/Default", stored);
        HostApplicationBuilder builder = Builder(Server.ConnectionString);

        Assert.Equal(expected, builder.Configuration["Serilog:MinimumLevel:Default"]);
        using IHost host = builder.Build();

        Assert.Equal(expected is null, Log.Text().Contains("was read before the host was built", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Fallback_directory_that_is_set_after_the_first_read_serves_during_an_outage()
    {
        await WriteAsync("/config/Db", "stored");
        using var directory = new TempDirectory();
        Build(Hang.Limit).Dispose();
        await Server.StopAsync();

        using IHost host = Build(Brief);

        Assert.Equal("stored", ConfigurationOf(host)["Db"]);

        IHost Build(TimeSpan timeout)
        {
            HostApplicationBuilder builder = Builder(Server.ConnectionString);
            _source.ConnectTimeout = timeout;
            _ = builder.Configuration["Unstored"];
            builder.Configuration.AddInMemoryCollection([new("Coordination:FallbackDirectory", directory.Path)]);
            return builder.Build();
        }
    }

    [Fact]
    public async Task Early_load_does_not_dispose_an_object_of_the_application()
    {
        await WriteAsync("/config/Db", "stored");
        using var vault = new MemoryStream();
        HostApplicationBuilder builder = Builder(Server.ConnectionString);
        builder.Services.AddSingleton(_ => vault).AddOptions<CoordinationOptions>().Configure<MemoryStream>(static (_, _) => { });

        Assert.Equal("stored", builder.Configuration["Db"]);

        Assert.True(vault.CanRead);
        builder.Build().Dispose();
    }

    private HostApplicationBuilder Builder(string address) =>
        NewBuilder(address, "/config", configure: source => (_source = source).Dependencies.Print = static _ => { });
}
