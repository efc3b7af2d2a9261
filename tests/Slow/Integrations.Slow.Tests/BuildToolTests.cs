using System.Reflection;
using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Integrations.Slow.Tests;

/// <summary>Runs the real <c>dotnet ef</c> and OpenAPI generator on <c>tests/Slow/BuildToolApp</c>.</summary>
public sealed class BuildToolTests : IAsyncLifetime
{
    private static readonly string Configuration = typeof(BuildToolTests).Assembly.GetCustomAttribute<AssemblyConfigurationAttribute>()!.Configuration;

    private readonly TempDirectory _files = new();
    private EmbeddedServer _server = null!;
    private FaultProxy _proxy = null!;

    public enum Setup
    {
        Running,
        Down,
        NoConnectionString,
        MissingCertificate,
        Embedded,
        Member,
    }

    public static TheoryData<Setup> Setups => [.. Enum.GetValues<Setup>()];

    public async ValueTask InitializeAsync()
    {
        _server = await EmbeddedServer.StartAsync(new() { TimeProvider = new FakeTimeProvider() });
        _proxy = FaultProxy.Start(_server.ConnectionString);
    }

    public async ValueTask DisposeAsync()
    {
        await _proxy.DisposeAsync();
        await _server.DisposeAsync();
        _files.Dispose();
    }

    [Theory]
    [MemberData(nameof(Setups))]
    public async Task Dotnet_ef_gets_the_stored_values_or_says_that_it_did_not(Setup setup)
    {
        await using CoordinationClient client = TestClient.Create(_server.ConnectionString);
        await client.CreateOrSetAsync("/config/ConnectionStrings/Db", "Data Source=stored.db");
        var before = (await client.ExistsAsync("/"), await client.ExistsAsync("/config"));
        await RunAsync(setup, "tool", "restore");

        string output = await RunAsync(setup, "ef", "dbcontext", "info", "--no-build", "--configuration", Configuration);

        Assert.Contains(setup == Setup.Running ? "stored.db" : "local.db", output, StringComparison.Ordinal);
        Assert.True(output.Contains("stored configuration", StringComparison.Ordinal) == (setup != Setup.Running), output);
        Assert.Equal(before, (await client.ExistsAsync("/"), await client.ExistsAsync("/config")));
    }

    [Theory]
    [InlineData(Setup.Running, "update", "stored.db")]
    [InlineData(Setup.Down, "update", null)]
    [InlineData(Setup.Down, "drop --force", null)]
    [InlineData(Setup.MissingCertificate, "update", null)]
    [InlineData(Setup.Down, "update --connection", "named.db")]
    [InlineData(Setup.Embedded, "update", "local.db")]
    public async Task Dotnet_ef_changes_only_the_database_that_the_application_would_use(Setup setup, string command, string? expected)
    {
        using var databases = new TempDirectory();
        await using CoordinationClient client = TestClient.Create(_server.ConnectionString);
        await client.CreateOrSetAsync("/config/ConnectionStrings/Db", Database("stored.db"));
        await RunAsync(setup, "tool", "restore");
        string[] connection = command.EndsWith("--connection", StringComparison.Ordinal) ? [Database("named.db")] : [];

        ProcessResult result = await TryRunAsync(setup,
        [
            "ef", "--no-build", "database", .. command.Split(' '), .. connection, "--configuration", Configuration,
            "--", $"ConnectionStrings:Db={Database("local.db")}", $"LoadImmediately={setup != Setup.Embedded}",
        ]);

        Assert.True((result.ExitCode == 0) == (expected is not null), result.Everything);
        Assert.True(result.Everything.Contains("Cannot load configuration", StringComparison.Ordinal) == (expected is null), result.Everything);
        Assert.Equal(expected, Path.GetFileName(Directory.GetFiles(databases.Path, "*.db").SingleOrDefault()));

        string Database(string name) => $"Data Source={databases.Combine(name)}";
    }

    [Theory]
    [MemberData(nameof(Setups))]
    public async Task OpenAPI_generation_never_connects(Setup setup)
    {
        using var documents = new TempDirectory();

        await RunAsync(
            setup, "msbuild", "-t:GenerateOpenApiDocuments", "-nodeReuse:false", $"-p:Configuration={Configuration}",
            $"-p:OpenApiDocumentsDirectory={documents.Path}", $"-p:_OpenApiDocumentsCache={documents.Combine("cache")}");

        string document = await File.ReadAllTextAsync(Assert.Single(Directory.GetFiles(documents.Path, "*.json")));
        Assert.Contains("/prices", document, StringComparison.Ordinal);
        Assert.Equal(0, _proxy.AcceptedConnections);
    }

    [Theory]
    [InlineData("--environment Test")]
    [InlineData("--Environment=UserAcceptanceTest")]
    [InlineData("/environment Test")]
    [InlineData("environment=Test")]
    public async Task Without_a_tool_a_test_name_from_an_argument_refuses_the_embedded_server(string arguments)
    {
        ProcessResult result = await TryRunAsync(
            Setup.Embedded, ["run", "--no-build", "--configuration", Configuration, "--", .. arguments.Split(' '), "--urls=http://127.0.0.1:0"]);

        Assert.NotEqual(0, result.ExitCode);
        Assert.Contains("UseEmbeddedCoordinationServer", result.Everything, StringComparison.Ordinal);
        Assert.Equal(0, _proxy.AcceptedConnections);
    }

    private async Task<string> RunAsync(Setup setup, params string[] arguments)
    {
        ProcessResult result = await TryRunAsync(setup, arguments);
        Assert.True(result.ExitCode == 0, result.Everything);
        return result.Everything;
    }

    private async Task<ProcessResult> TryRunAsync(Setup setup, string[] arguments)
    {
        _proxy.RefusesConnections = setup is Setup.Down or Setup.Member;
        ProcessResult result = await ProcessRunner.RunAsync("dotnet", arguments, new()
        {
            WorkingDirectory = RepositoryRoot.Combine("tests", "Slow", "BuildToolApp"),
            Environment = new Dictionary<string, string?>(StringComparer.Ordinal)
            {
                ["Files"] = _files.Path,
                ["Embedded"] = setup == Setup.Embedded ? "true" : "false",
                ["Member"] = setup == Setup.Member ? "true" : "false",
                ["ConnectionStrings__Db"] = "Data Source=local.db",
                ["ConnectionStrings__Coordination"] = setup == Setup.NoConnectionString ? null : _proxy.ConnectionString,
                ["Coordination__WaitForConnectionAtStart"] = "true",
                ["Coordination__Tls__Enabled"] = setup == Setup.MissingCertificate ? "true" : null,
                ["Coordination__Tls__CertificateFile"] = setup == Setup.MissingCertificate ? _files.Combine("shop.pem") : null,
            },
        });
        Assert.Empty(Directory.GetFileSystemEntries(_files.Path));
        return result;
    }
}
