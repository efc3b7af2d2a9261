using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using Coordination.Client;
using Coordination.Recipes;
using Coordination.Server;

namespace Coordination.Frameworks.Tests;

public enum Source
{
    JsonFile,
    Server,
    TlsEnsemble,
}

/// <summary>Holds the settings that a test changes while its application runs.</summary>
internal interface ISettingsStore : IAsyncDisposable
{
    void AddTo(WebApplicationBuilder builder);

    Task WriteAsync(IReadOnlyDictionary<string, string> settings);

    /// <summary>Fails unless the application accepts the last write without a warning.</summary>
    Task ConfirmAsync();
}

internal sealed class JsonFileStore(TempDirectory directory) : ISettingsStore
{
    private readonly string _file = directory.Combine("stored.json");

    public void AddTo(WebApplicationBuilder builder) => builder.Configuration.AddJsonFile(_file, optional: false, reloadOnChange: true);

    public async Task WriteAsync(IReadOnlyDictionary<string, string> settings)
    {
        await File.WriteAllTextAsync(_file + ".new", JsonSerializer.Serialize(settings), Cancellation);
        File.Move(_file + ".new", _file, overwrite: true);
    }

    public Task ConfirmAsync() => Task.CompletedTask;

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}

internal sealed class ZnodeStore : ISettingsStore
{
    private const string Root = "/config";

    private readonly IAsyncDisposable _servers;
    private readonly CoordinationClient _client;
    private readonly Dictionary<string, string?> _connection;

    private ZnodeStore(IAsyncDisposable servers, string address, TlsOptions tls)
    {
        _servers = servers;
        _client = CoordinationClient.Create(address, options => options.Tls = tls);
        _connection = new()
        {
            ["Coordination:ConnectionString"] = address,
            ["Coordination:Tls:Enabled"] = tls.Enabled.ToString(),
            ["Coordination:Tls:AuthoritiesFile"] = tls.AuthoritiesFile,
            ["Coordination:Tls:CertificateFile"] = tls.CertificateFile,
        };
    }

    public static async Task<ZnodeStore> StartServerAsync()
    {
        EmbeddedServer server = await EmbeddedServer.StartAsync();
        return new(server, server.ConnectionString, new());
    }

    public static async Task<ZnodeStore> StartTlsEnsembleAsync(TempDirectory directory)
    {
        TlsOptions tls = new() { Enabled = true, AuthoritiesFile = directory.Combine("ca.pem"), CertificateFile = directory.Combine("own.pem") };
        using TestAuthority authority = new();
        using X509Certificate2 certificate = authority.Issue("CN=orders");
        TestAuthority.WritePem(tls.CertificateFile, certificate);
        await File.WriteAllTextAsync(tls.AuthoritiesFile, authority.Root.ExportCertificatePem(), Cancellation);
        ProcessEnsemble ensemble = await ProcessEnsemble.StartAsync(new()
        {
            Configuration = new Dictionary<string, string>
            {
                ["client.portUnification"] = "true",
                ["ssl.keyStore.location"] = tls.CertificateFile,
                ["ssl.trustStore.location"] = tls.AuthoritiesFile,
                ["sslQuorum"] = "true",
                ["ssl.quorum.keyStore.location"] = tls.CertificateFile,
                ["ssl.quorum.trustStore.location"] = tls.AuthoritiesFile,
                ["maxSessionTimeout"] = "60000",
            },
        });
        return new(ensemble, ensemble.ConnectionString, tls);
    }

    public void AddTo(WebApplicationBuilder builder)
    {
        builder.Configuration.AddInMemoryCollection(_connection);
        builder.AddCoordination().AddConfiguration(Root, static source => source.ConnectTimeout = Hang.Limit);
    }

    public Task WriteAsync(IReadOnlyDictionary<string, string> settings) =>
        new ConfigurationWriter(_client, Root).ImportAsync(JsonSerializer.Serialize(settings), cancellationToken: Cancellation);

    public async Task ConfirmAsync()
    {
        await Eventually.HoldsAsync(
            async () => (await ConfigurationRollout.BeginAsync(_client, Root)).InstanceCount > 0, static () => "The application did not report.");
        ConfigurationInstance instance = Assert.Single(await (await ConfigurationRollout.BeginAsync(_client, Root)).WaitAsync(Hang.Limit));
        Assert.True(instance.State == RolloutState.Applied, $"{instance.State}: {instance.Reason}");
        Assert.True(instance.Warnings.Count == 0, string.Join('\n', instance.Warnings));
    }

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        await _servers.DisposeAsync();
    }
}
