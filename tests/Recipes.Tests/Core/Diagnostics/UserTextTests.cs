using System.Text;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>Line breaks and terminal escapes in users' text are escaped in log events and exception messages, and nothing else is.</summary>
public sealed class UserTextTests
{
    private const string Unsafe = "a\r\nfail: \e[2J\u009b\u2028\u202e";
    private const string Escaped = @"a\r\nfail: \x1b[2J\x9b\u2028\u202e";

    // A Windows path, a tab, Persian with a non-joiner, a direction mark, Japanese and an emoji with a joiner.
    private const string Ordinary = "C:\\new\\x1b\t\u0645\u06cc\u200c\u0631\u0648\u0645\u200f \u6771\u4eac \U0001F469\u200d\U0001F4BB";

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_events_of_a_host_escape_only_unsafe_text(bool isUnsafe)
    {
        (string text, string shown) = isUnsafe ? (Unsafe, Escaped) : (Ordinary, Ordinary);
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        await using CoordinationClient client = FrozenTime.CreateClient(server.ConnectionString);
        await client.CreateAsync("/config/motd", "old"u8.ToArray(), new() { CreateParents = true });
        var log = new FakeLogCollector();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Logging.AddProvider(new FakeLoggerProvider(log));
        builder.AddCoordination(server.ConnectionString).UseTestClock()
            .AddConfiguration("/config", static source => (source.IsSecret, source.ConnectTimeout) = (static _ => false, Hang.Limit))
            .AddElectedService<Idle>("/leaders/a", options => options.ParticipantId = text)
            .AddPartitionedService<Failing>("/work", [text]);
        using IHost host = builder.Build();
        await host.StartAsync(Cancellation);

        await client.SetAsync("/config/motd", Encoding.UTF8.GetBytes(text));

        foreach (int id in (int[])[3100, 3206, 3410, 3441])
            Assert.Contains(shown, (await EventAsync(log, id)).Message, StringComparison.Ordinal);
        FakeLogRecord failed = await EventAsync(log, 3410);
        Assert.Equal(shown, failed.GetStructuredStateValue("Partition"));
        Assert.Equal("Processing of partition {Partition} failed. Restarting in {Delay}.", failed.GetStructuredStateValue("{OriginalFormat}"));
        Assert.Equal(Failing.Message, Assert.IsType<IOException>(failed.Exception).Message);
        await host.StopAsync(Cancellation);
    }

    [Fact]
    public async Task A_recipe_that_is_created_from_a_client_escapes_its_events()
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        var log = new FakeLogger();
        await using CoordinationClient client = TestClient.From(new() { ConnectionString = server.ConnectionString }, new() { Logger = log });

        RecipeContext.Of(client).Logger.TermBegan("/a\u202e", Unsafe, 7);

        Assert.Equal($@"Became the leader of /a\u202e as {Escaped} with fencing token 7.", (await EventAsync(log.Collector, 3100)).Message);
    }

    [Fact]
    public void The_properties_of_an_escaped_event_keep_their_names_and_types()
    {
        var log = new StateLogger();

        new ShieldedLogger(log).TermBegan("/a", Unsafe, 7);

        Assert.Equal(
            [new("Path", new ZnodePath("/a")), new("ParticipantId", Escaped), new("FencingToken", 7L)],
            Assert.IsType<IReadOnlyList<KeyValuePair<string, object?>>>(log.State, exactMatch: false).SkipLast(1));
    }

    [Fact]
    public void An_event_with_ordinary_values_keeps_its_state_and_the_line_breaks_of_its_template()
    {
        var log = new StateLogger();
        KeyValuePair<string, object?>[] state = [new("Name", Ordinary), new("{OriginalFormat}", "One\n{Name}")];

        new ShieldedLogger(log).Log(LogLevel.Information, default, state, exception: null, static (_, _) => $"One\n{Ordinary}");

        Assert.Same(state, log.State);
        Assert.Equal($"One\n{Ordinary}", log.Message);
    }

    [Fact]
    public void An_event_of_a_disabled_level_allocates_nothing()
    {
        var logger = new ShieldedLogger(new StateLogger { IsOn = false });
        ZnodePath path = "/a";
        logger.TermBegan(path, Unsafe, 7);

        long before = GC.GetAllocatedBytesForCurrentThread();
        logger.TermBegan(path, Unsafe, 7);

        Assert.Equal(before, GC.GetAllocatedBytesForCurrentThread());
    }

    [Fact]
    public async Task A_lock_timeout_escapes_the_name_only_in_its_message()
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        await using CoordinationClient one = FrozenTime.CreateClient(server.ConnectionString);
        await using CoordinationClient two = FrozenTime.CreateClient(server.ConnectionString);
        await using IDistributedLockHandle held = await one.CreateLockProvider().CreateLock(Unsafe).AcquireAsync();

        LockTimeoutException error = await Assert.ThrowsAsync<LockTimeoutException>(
            async () => await two.CreateLockProvider().CreateLock(Unsafe).AcquireAsync(TimeSpan.Zero));

        Assert.Contains($"'{Escaped}'", error.Message, StringComparison.Ordinal);
        Assert.Equal(Unsafe, error.LockName);
    }

    [Fact]
    public void An_exception_escapes_a_path_only_in_its_message()
    {
        var missing = new ZnodeNotFoundException("/a\u202e");

        Assert.Equal(@"The znode /a\u202e does not exist.", missing.Message);
        Assert.Equal("/a\u202e", missing.Path?.Value);
    }

    [Fact]
    public void An_invalid_path_is_escaped_in_the_message_that_rejects_it()
    {
        ArgumentException error = Assert.Throws<ArgumentException>(static () => new ZnodePath(Unsafe));

        Assert.StartsWith($"'{Escaped}' is not", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_long_message_is_not_truncated()
    {
        string text = string.Concat(Enumerable.Repeat(Ordinary, 10_000));

        Assert.Equal(text, new SessionLostException(text).Message);
        Assert.Equal(text + Escaped, new SessionLostException(text + Unsafe).Message);
    }

    private static async Task<FakeLogRecord> EventAsync(FakeLogCollector log, int id)
    {
        await Eventually.HoldsAsync(() => log.GetSnapshot().Any(record => record.Id.Id == id), log.Text);
        return log.GetSnapshot().First(record => record.Id.Id == id);
    }

    private sealed class Idle : ElectedBackgroundService
    {
        protected override Task ExecuteAsync(LeaderTerm term, CancellationToken stoppingToken) => Task.Delay(Timeout.Infinite, stoppingToken);
    }

    private sealed class Failing : IPartitionedService
    {
        public const string Message = "The application's own\nmessage";

        public Task RunAsync(Partition partition, CancellationToken cancellationToken)
        {
            for (int i = 0; i < 3; i++)
                partition.ReportFailure(new IOException(Message));
            throw new IOException(Message);
        }
    }

    private sealed class StateLogger : ILogger
    {
        public bool IsOn { get; init; } = true;

        public object? State { get; private set; }

        public string? Message { get; private set; }

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => IsOn;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            (State, Message) = (state, formatter(state, exception));
    }
}
