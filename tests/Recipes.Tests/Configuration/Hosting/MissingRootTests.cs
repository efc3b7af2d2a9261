using Coordination.Client;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Coordination.Recipes.Tests;

public sealed class MissingRootTests : HostFixture
{
    [Theory]
    [InlineData("/shpo", "/config", ConfigurationLayout.KeyPerZnode, "/shpo/config")]
    [InlineData("/shpo/", "/", ConfigurationLayout.KeyPerZnode, "/shpo")]
    [InlineData("", "/config", ConfigurationLayout.JsonDocument, "/config")]
    [InlineData("", "/config", ConfigurationLayout.SpringCloud, "/config/application")]
    public async Task Missing_root_fails_the_start_until_the_named_znode_is_created(string chroot, string root, ConfigurationLayout layout, string created)
    {
        await WriteAsync("/shop/config/Db", "stored");

        string message = Assert.Throws<InvalidOperationException>(Build).Message;

        string data = layout == ConfigurationLayout.JsonDocument ? "{}" : "";
        Assert.Contains($"'coordination create -p {created} {(data.Length > 0 ? $"\"{data}\" " : "")}--server {Server.ConnectionString}'", message, StringComparison.Ordinal);
        await WriteAsync(created, data);
        using IHost host = Build();
        Assert.Equal(HealthStatus.Healthy, await HealthAsync(host));

        IHost Build() => NewBuilder(Server.ConnectionString + chroot, root, configure: source => source.Layout = layout).Build();
    }

    [Theory]
    [InlineData("Development", false)]
    [InlineData("Production", true)]
    public async Task Development_and_an_optional_source_need_no_root(string environment, bool isOptional)
    {
        HostApplicationBuilder builder = NewBuilder(Server.ConnectionString, "/config", configure: source => source.Optional = isOptional);
        builder.Environment.EnvironmentName = environment;

        using IHost host = builder.Build();

        Assert.Equal(HealthStatus.Healthy, await HealthAsync(host));
    }

    [Fact]
    public async Task Application_that_hosts_the_server_needs_no_root_because_none_can_be_created_before_it_runs()
    {
        int port = LoopbackPort.Free();
        HostApplicationBuilder builder = NewBuilder($"127.0.0.1:{port}", "/config");
        builder.Services.AddCoordinationServer(options => (options.DataDirectory, options.Port) = (Path.Combine(Server.DataDirectory, "own"), port), startEarly: true);
        Assert.Null(builder.Configuration["Db"]);

        using IHost host = builder.Build();

        Assert.Equal(HealthStatus.Healthy, await HealthAsync(host));
    }

    [Fact]
    public async Task First_deployment_needs_no_root_unless_the_chroot_of_its_settings_directory_is_overridden()
    {
        string folder = Directory.CreateDirectory(Path.Combine(Server.DataDirectory, "orders")).FullName;
        await File.WriteAllTextAsync(
            Path.Combine(folder, "appsettings.Production.json"), $$$"""{"ConnectionStrings":{"Coordination":"{{{Server.ConnectionString}}}/apps/orders"}}""");

        for (int start = 0; start < 2; start++)
        {
            using IHost host = Build(address: null);
            Assert.Equal(HealthStatus.Healthy, await HealthAsync(host));
        }

        Assert.Single(Directory.GetFiles(Path.Combine(folder, "state")));
        Assert.Throws<InvalidOperationException>(() => Build($"{Server.ConnectionString}/apps/oders"));

        IHost Build(string? address)
        {
            HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
            builder.Configuration["Coordination:SettingsDirectory"] = folder;
            builder.Configuration["Coordination:FallbackDirectory"] = Path.Combine(folder, "state");
            builder.Configuration["ConnectionStrings:Coordination"] = address;
            builder.AddCoordination().AddConfiguration("/config", static source => source.ConnectTimeout = Hang.Limit);
            Assert.Null(builder.Configuration["Db"]);
            return builder.Build();
        }
    }

    [Theory]
    [InlineData("/config", "/secrets")]
    [InlineData("/secrets", "/config")]
    public async Task After_the_first_deployment_each_required_root_must_exist(string created, string missing)
    {
        string folder = Directory.CreateDirectory(Path.Combine(Server.DataDirectory, "orders")).FullName;
        await File.WriteAllTextAsync(
            Path.Combine(folder, "appsettings.Production.json"), $$$"""{"ConnectionStrings":{"Coordination":"{{{Server.ConnectionString}}}/apps/orders"}}""");
        Build().Dispose();

        await WriteAsync($"/apps/orders{created}/Db", "stored");

        Assert.Contains($"create -p /apps/orders{missing} ", Assert.Throws<InvalidOperationException>(Build).Message, StringComparison.Ordinal);
        await WriteAsync($"/apps/orders{missing}", "");
        using IHost host = Build();
        Assert.Equal(HealthStatus.Healthy, await HealthAsync(host));

        IHost Build()
        {
            HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
            builder.Configuration["Coordination:SettingsDirectory"] = folder;
            builder.Configuration["Coordination:FallbackDirectory"] = Path.Combine(folder, "state");
            builder.AddCoordination()
                .AddConfiguration("/config", static source => source.ConnectTimeout = Hang.Limit)
                .AddConfiguration("/secrets", static source => source.ConnectTimeout = Hang.Limit)
                .AddConfiguration("/optional", static source => (source.ConnectTimeout, source.Optional) = (Hang.Limit, true));
            return builder.Build();
        }
    }

    [Theory]
    [InlineData("database update", "Production", false)]
    [InlineData("database update", "Development", true)]
    [InlineData("migrations add", "Production", true)]
    public void Dotnet_ef_needs_the_root_only_to_change_the_database_of_an_application_that_needs_it(string command, string environment, bool builds)
    {
        BuildTool.Simulated.Value = BuildTool.EntityFrameworkWith(command.Split(' '));
        HostApplicationBuilder builder = NewBuilder(Server.ConnectionString, "/config", configure: static source => source.Dependencies.Print = static _ => { });
        builder.Environment.EnvironmentName = environment;

        Assert.Equal(builds, Record.Exception(() => builder.Build().Dispose()) is null);
    }
}
