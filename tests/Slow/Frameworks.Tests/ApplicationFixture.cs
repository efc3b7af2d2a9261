using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.AspNetCore.DataProtection.Repositories;
using Microsoft.AspNetCore.DataProtection.XmlEncryption;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Frameworks.Tests;

/// <summary>Runs one web application whose settings come from a <see cref="Source"/>.</summary>
public abstract class ApplicationFixture : IAsyncLifetime
{
    private readonly Dictionary<string, string> _settings = [];
    private readonly FakeLogCollector _log = new();
    private readonly HttpClient _http = new(new SocketsHttpHandler { AllowAutoRedirect = false });
    private ISettingsStore? _store;
    private WebApplication? _app;
    private int _revision;

    public static TheoryData<Source> Sources => [Source.JsonFile, Source.Server];

    protected TempDirectory Files { get; } = new();

    protected MockService Mock { get; } = new();

    protected WebApplication App => _app ?? throw new InvalidOperationException("The application is not built.");

    protected string[] Warnings =>
    [
        .. _log.GetSnapshot().Where(static record => record.Level >= LogLevel.Warning)
            .Select(static record => $"{record.Category}: {record.Message} {record.Exception}"),
    ];

    public async ValueTask InitializeAsync() => await Mock.StartAsync();

    public async ValueTask DisposeAsync()
    {
        if (_app is not null)
        {
            await _app.StopAsync();
            await _app.DisposeAsync();
        }

        if (_store is not null)
            await _store.DisposeAsync();
        await Mock.DisposeAsync();
        _http.Dispose();
        Files.Dispose();
        GC.SuppressFinalize(this);
    }

    /// <summary>Stores settings of the form <c>key=value</c>, which override the <paramref name="local"/> ones, and builds the application.</summary>
    protected async Task BuildAsync(Source source, string[] stored, Action<WebApplicationBuilder> configure, string[]? local = null, string environment = "Production")
    {
        _store = source switch
        {
            Source.JsonFile => new JsonFileStore(Files),
            Source.Server => await ZnodeStore.StartServerAsync(),
            _ => await ZnodeStore.StartTlsEnsembleAsync(Files),
        };
        await WriteAsync(stored);

        WebApplicationBuilder builder = WebApplication.CreateBuilder(
            new WebApplicationOptions { ContentRootPath = Files.Path, EnvironmentName = environment });
        builder.Configuration.Sources.Clear();
        builder.Configuration.AddCommandLine(["Kestrel:Endpoints:Main:Url=http://127.0.0.1:0", .. local ?? []]);
        builder.Logging.ClearProviders().AddProvider(new FakeLoggerProvider(_log));
        builder.Services.AddHealthChecks();
        builder.Services.Configure<KeyManagementOptions>(keys =>
        {
            keys.XmlRepository = new FileSystemXmlRepository(new(Files.Combine("keys")), NullLoggerFactory.Instance);
            keys.XmlEncryptor = new NullXmlEncryptor();
        });
        _store.AddTo(builder);
        configure(builder);
        _app = builder.Build();
    }

    protected async Task ChangeAsync(params string[] settings)
    {
        await WriteAsync(settings);
        await _store!.ConfirmAsync();
        await Eventually.HoldsAsync(() => App.Configuration["Revision"] == _settings["Revision"], static () => "The change did not arrive.");
    }

    /// <summary>Returns the body of a successful response, and the status code of any other.</summary>
    protected async Task<string> GetAsync(string address, string? token = null)
    {
        using HttpRequestMessage request = new(HttpMethod.Get, new Uri(new Uri(App.Urls.First()), address));
        request.Headers.Authorization = token is null ? null : new("Bearer", token);
        using HttpResponseMessage response = await _http.SendAsync(request, Cancellation);
        return response.IsSuccessStatusCode ? await response.Content.ReadAsStringAsync(Cancellation) : $"{(int)response.StatusCode}";
    }

    /// <summary>Waits for a response, because frameworks apply a change in the background.</summary>
    protected Task RespondsAsync(string expected, string address, string? token = null)
    {
        string? actual = null;
        return Eventually.HoldsAsync(async () => (actual = await GetAsync(address, token)) == expected, () => $"{address} returns {actual}.");
    }

    /// <summary>Makes an unrelated change, and then checks the log, the rollout status and the health checks.</summary>
    protected async Task AssertQuietAsync()
    {
        await ChangeAsync();
        string[] warnings = Warnings;
        Assert.NotEqual(0, _log.Count);
        Assert.True(warnings.Length == 0, string.Join('\n', warnings));
        Assert.Equal(HealthStatus.Healthy, (await App.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(Cancellation)).Status);
    }

    private Task WriteAsync(string[] settings)
    {
        foreach (string[] pair in settings.Append($"Revision={++_revision}").Select(static setting => setting.Split('=', 2)))
            _settings[pair[0]] = pair[1];
        return _store!.WriteAsync(_settings);
    }
}
