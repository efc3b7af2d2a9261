using System.Reactive.Linq;
using System.Reactive.Subjects;
using System.Reactive.Threading.Tasks;
using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Mvc.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;

namespace Shop.Tests;

/// <summary>One instance of the application, with a record of its log.</summary>
internal sealed class ShopInstance : WebApplicationFactory<Program>
{
    private readonly string? _connectionString;
    private readonly ReplaySubject<string> _messages = new();
    private readonly FakeLogCollector _log;

    /// <param name="connectionString">The server that the instances share, or null to let the instance run its own.</param>
    public ShopInstance(string? connectionString)
    {
        _connectionString = connectionString;
        _log = FakeLogCollector.Create(new() { OutputFormatter = static record => record.Message, OutputSink = _messages.OnNext });
    }

    public IEnumerable<string> Errors =>
        _log.GetSnapshot().Where(static record => record.Level >= LogLevel.Error).Select(static record => $"{record.Message} {record.Exception}");

    public Task<string> WaitForLogAsync(string text) =>
        _messages.FirstAsync(message => message.Contains(text, StringComparison.Ordinal)).Timeout(Hang.Limit).ToTask();

    protected override void ConfigureWebHost(IWebHostBuilder builder)
    {
        if (_connectionString is not null)
            builder.UseSetting("ConnectionStrings:Coordination", _connectionString);
        builder.ConfigureServices(static services =>
            services.PostConfigureAll<ServiceRegistrationOptions>(static options => options.DrainDelay = TimeSpan.Zero));
        builder.ConfigureLogging(logging => logging.ClearProviders().AddProvider(new FakeLoggerProvider(_log)));
    }
}
