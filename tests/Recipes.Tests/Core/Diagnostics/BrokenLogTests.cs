using System.Reactive.Linq;
using System.Reactive.Threading.Tasks;
using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Coordination.Recipes.Tests;

public sealed class BrokenLogTests
{
    [Fact]
    public async Task Leadership_is_gained_and_handed_over_when_the_logger_throws()
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        await using ServiceProvider one = Services(server);
        await using ServiceProvider two = Services(server);
        await LeadAsync(one);

        // The recipe logs the subscriber's exception, and the logger then throws too. On that thread, an unhandled exception would end the
        // process.
        using IDisposable broken = one.GetRequiredService<Idle>().Latch.Changes.Subscribe(static change =>
        {
            if (change.State == LeadershipState.Resigned)
                throw new InvalidOperationException("This subscriber is broken.");
        });
        Task second = LeadAsync(two);
        await one.DisposeAsync();

        await second;
    }

    private static ServiceProvider Services(EmbeddedServer server)
    {
        var services = new ServiceCollection();
        services.AddLogging(static logging => logging.AddProvider(new BrokenLog()).SetMinimumLevel(LogLevel.Trace));
        services.AddCoordination(server.ConnectionString).UseTestClock().AddElectedService<Idle>("/leaders/job");
        return services.BuildServiceProvider();
    }

    private static async Task LeadAsync(ServiceProvider services)
    {
        Idle service = services.GetRequiredService<Idle>();
        await service.StartAsync(CancellationToken.None);
        await service.Latch.Changes.FirstAsync(static change => change.State == LeadershipState.Leading).Timeout(Hang.Limit).ToTask();
    }

    private sealed class Idle : ElectedBackgroundService
    {
        protected override Task ExecuteAsync(LeaderTerm term, CancellationToken stoppingToken) => Task.Delay(Timeout.InfiniteTimeSpan, stoppingToken);
    }

    private sealed class BrokenLog : ILoggerProvider, ILogger
    {
        public ILogger CreateLogger(string categoryName) => this;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => throw new InvalidOperationException("This log is broken.");

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            throw new InvalidOperationException("This log is broken.");

        public void Dispose()
        {
        }
    }
}
