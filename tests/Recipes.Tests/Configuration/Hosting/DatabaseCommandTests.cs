using Coordination.Client;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Coordination.Recipes.Tests;

/// <summary>A <c>dotnet ef</c> command that changes a database must choose the same one as the application.</summary>
public sealed class DatabaseCommandTests : HostFixture
{
    private readonly List<string> _printed = [];

    [Theory]
    [InlineData("database update --assembly shop.dll", true)]
    [InlineData("Database DROP --force", true)]
    [InlineData("--verbose database update 0", true)]
    [InlineData("database update -- --connection x", true)]
    [InlineData("database update --connection  --assembly shop.dll", true)]
    [InlineData("database update --connection=", true)]
    [InlineData("database update Initial --connection x", false)]
    [InlineData("database update --connection=x", false)]
    [InlineData("database drop --connection:x", false)]
    [InlineData("migrations add database --output-dir update", false)]
    [InlineData("migrations bundle -- database update", false)]
    [InlineData("dbcontext info", false)]
    [InlineData("", false)]
    public void Only_a_change_to_the_configured_database_waits_for_the_full_timeout(string arguments, bool waits)
    {
        BuildTool.Simulated.Value = BuildTool.EntityFrameworkWith(arguments.Split(' '));

        Assert.Equal(waits ? 40 : 3, new StartPolicy().FirstTimeout(TimeSpan.FromSeconds(40)).TotalSeconds);
    }

    [Fact]
    public async Task The_command_gets_the_stored_values_and_writes_nothing()
    {
        await WriteAsync("/config/Db", "stored");
        HostApplicationBuilder builder = Builder(Server.ConnectionString, source => (source.LoadImmediately, source.FallbackFile) = (true, Fallback));
        Assert.Equal("stored", builder.Configuration["Db"]);

        using IHost host = builder.Build();

        Assert.Null(await Writer.ExistsAsync("/:config-status"));
        Assert.False(File.Exists(Fallback));
        Assert.Empty(_printed);
    }

    [Theory]
    [InlineData(true, "Timed out")]
    [InlineData(false, "Timed out")]
    [InlineData(true, "No server is configured")]
    public async Task The_command_fails_without_the_stored_values(bool immediately, string cause)
    {
        await Server.StopAsync();
        HostApplicationBuilder builder = Builder(
            cause == "Timed out" ? Server.ConnectionString : "",
            source => (source.LoadImmediately, source.ConnectTimeout) = (immediately, TimeSpan.FromMilliseconds(50)));

        Assert.Matches($"{cause}.*--connection", Assert.Throws<InvalidOperationException>(builder.Build).Message);
    }

    [Theory]
    [InlineData(false, "saved")]
    [InlineData(true, null)]
    public async Task In_an_outage_the_command_uses_the_fallback_file_or_an_optional_source(bool isOptional, string? expected)
    {
        await File.WriteAllTextAsync(Fallback, """{"Db":"saved"}""");
        await Server.StopAsync();
        HostApplicationBuilder builder = Builder(Server.ConnectionString, source =>
        {
            (source.LoadImmediately, source.ConnectTimeout) = (true, TimeSpan.FromMilliseconds(50));
            (source.Optional, source.FallbackFile) = (isOptional, isOptional ? null : Fallback);
        });
        Assert.Equal(expected, builder.Configuration["Db"]);

        using IHost host = builder.Build();

        Assert.Equal(expected, builder.Configuration["Db"]);
        Assert.Contains("did not get the stored configuration", _printed[0], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_developer_with_an_embedded_server_can_update_the_local_database(bool immediately)
    {
        HostApplicationBuilder builder = Builder("", source => source.LoadImmediately = immediately);
        builder.Environment.EnvironmentName = Environments.Development;
        builder.Services.AddEmbeddedCoordinationServer();

        using IHost host = builder.Build();

        Assert.Contains("uses only the local settings", _printed[^1], StringComparison.Ordinal);
    }

    [Fact]
    public void A_deployment_that_lacks_its_settings_directory_does_not_count_as_having_an_embedded_server()
    {
        HostApplicationBuilder builder = Builder("", static _ => { });
        builder.Configuration.AddCommandLine([$"Coordination:SettingsDirectory={Path.Combine(Server.DataDirectory, "absent")}"]);
        builder.Services.AddEmbeddedCoordinationServer();

        Assert.Contains("--connection", Assert.Throws<InvalidOperationException>(builder.Build).Message, StringComparison.Ordinal);
    }

    private HostApplicationBuilder Builder(string address, Action<CoordinationConfigurationSource> configure)
    {
        BuildTool.Simulated.Value = BuildTool.EntityFrameworkWith(["database", "update"]);
        return NewBuilder(address, "/config", configure: configure + (source => source.Dependencies.Print = _printed.Add));
    }
}
