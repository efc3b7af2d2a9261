using System.Net;
using System.Net.Sockets;
using System.Text;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Recipes.Tests;

public sealed class ConfigurationFailureTests : IAsyncLifetime
{
    private readonly FakeFixture _fixture = new();
    private readonly TempDirectory _directory = new("fallback-");

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        await _fixture.DisposeAsync();
        _directory.Dispose();
    }

    [Fact]
    public async Task Load_error_states_that_the_configuration_root_is_missing()
    {
        string message = await FailureAsync(Source());

        AssertCause("The znode /config does not exist.", message);
        Assert.Contains("set Optional", message, StringComparison.Ordinal);
        Assert.Contains("set FallbackFile", message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Load_error_lists_the_missing_Spring_contexts()
    {
        await WriteAsync("/config/other/vat", "19");
        CoordinationConfigurationSource source = Source();
        (source.Layout, source.ApplicationName) = (ConfigurationLayout.SpringCloud, "orders");

        AssertCause("None of these znodes exists: /config/application, /config/orders.", await FailureAsync(source));
    }

    [Fact]
    public async Task Load_error_names_a_missing_fallback_file_instead_of_suggesting_FallbackFile()
    {
        CoordinationConfigurationSource source = Source();
        source.FallbackFile = _directory.Combine("values.json");

        string message = await FailureAsync(source);

        Assert.Contains($"'{source.FallbackFile}' is missing, empty or unreadable", message, StringComparison.Ordinal);
        Assert.DoesNotContain("FallbackFile", message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Load_error_reports_a_missing_permission_if_reading_is_denied()
    {
        await WriteAsync("/config/vat", "19");
        FakeClient client = _fixture.NewClient();
        client.IsDenied = true;

        AssertCause("no permission to read /config", await FailureAsync(Source(client)));
    }

    [Fact]
    public async Task Load_error_names_the_znode_that_contains_invalid_JSON()
    {
        await WriteAsync("/config", "{");
        CoordinationConfigurationSource source = Source();
        source.Layout = ConfigurationLayout.JsonDocument;

        AssertCause("/config is not valid JSON", await FailureAsync(source));
    }

    [Fact]
    public async Task Load_error_includes_the_reason_why_validation_rejected_the_values()
    {
        await WriteAsync("/config/vat", "-1");
        CoordinationConfigurationSource source = Source();
        source.Validate = static _ => throw new ArgumentException("vat must not be negative");

        AssertCause("vat must not be negative", await FailureAsync(source));
    }

    [Fact]
    public async Task Unreachable_server_is_reported_as_a_connection_timeout()
    {
        using var closed = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        closed.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        string server = closed.LocalEndPoint!.ToString()!;

        string message = await FailureAsync(new() { ConnectionString = server, ConnectTimeout = TimeSpan.FromMilliseconds(200) });

        Assert.Contains($"Timed out after 0.2 s connecting to '{server}'.", message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Slow_read_is_not_reported_as_an_unreachable_server()
    {
        FakeClient client = _fixture.NewClient();
        var reading = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        client.Before = (_, _, token) =>
        {
            reading.TrySetResult();
            return Task.Delay(Timeout.Infinite, token);
        };
        var time = new ObservedTimeProvider();
        CoordinationConfigurationSource source = Source(client);
        (source.ConnectTimeout, source.Dependencies.Time) = (TimeSpan.FromSeconds(1), time);
        Task<string> failure = FailureAsync(source);
        await reading.Task.WaitAsync(Hang.Limit);

        await time.AdvanceToTimerAsync(source.ConnectTimeout);

        Assert.Contains("Timed out after 1 s reading from", await failure.WaitAsync(Hang.Limit), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Starting_from_the_fallback_file_logs_why_the_znodes_could_not_be_loaded()
    {
        CoordinationConfigurationSource source = Source();
        source.FallbackFile = _directory.Combine("values.json");
        await File.WriteAllTextAsync(source.FallbackFile, """{"vat":"19"}""", TestContext.Current.CancellationToken);
        var log = new FakeLogCollector();

        IConfigurationRoot root = await Task.Run(() => new ConfigurationBuilder().Add(source).Build());

        using (root as IDisposable)
            ((CoordinationConfigurationProvider)root.Providers.Single()).Log.Attach(new FakeLogger(log));
        Assert.Contains("with the last known values. The znode /config does not exist.", log.Text(), StringComparison.Ordinal);
    }

    private static void AssertCause(string cause, string message)
    {
        Assert.Contains(cause, message, StringComparison.Ordinal);
        Assert.DoesNotContain("Timed out", message, StringComparison.Ordinal);
    }

    private static async Task<string> FailureAsync(CoordinationConfigurationSource source) =>
        (await Assert.ThrowsAsync<InvalidOperationException>(() => Task.Run(() => new ConfigurationBuilder().Add(source).Build()))).Message;

    private CoordinationConfigurationSource Source(FakeClient? client = null)
    {
        client ??= _fixture.NewClient();
        return new() { Root = "/config", ConnectTimeout = Hang.Limit, Dependencies = { ClientFactory = _ => client } };
    }

    private async Task WriteAsync(string path, string value) =>
        await _fixture.NewClient().CreateAsync(path, Encoding.UTF8.GetBytes(value), new() { CreateParents = true });
}
