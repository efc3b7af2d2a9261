using System.Text;
using Coordination.Server.Diagnostics;
using Coordination.Testing;
using Microsoft.Extensions.Logging;

namespace Coordination.Server.Tests.Diagnostics;

public sealed class LineLoggersTests
{
    [Fact]
    public void Log_message_is_one_line_with_time_level_category_and_event_id()
    {
        string[] lines = Written(static loggers =>
        {
            ILogger log = loggers.CreateLogger("Coordination.Server");
            log.Log(LogLevel.Warning, new EventId(7), "two\nlines", null, static (text, _) => text);
            log.Log(LogLevel.Debug, new EventId(8), "too little", null, static (text, _) => text);
            log.Log(LogLevel.Error, new EventId(9), "broken", new IOException("a disk"), static (text, _) => text);
        });

        Assert.Equal(2, lines.Length);
        Assert.Matches(@"^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d{3} warn: Coordination\.Server\[7\] two lines$", lines[0]);
        Assert.EndsWith("fail: Coordination.Server[9] broken System.IO.IOException: a disk", lines[1], StringComparison.Ordinal);
    }

    [Fact]
    public void All_messages_are_written_in_order_before_dispose_returns()
    {
        const int Count = 10_000;
        string[] lines = Written(static loggers =>
        {
            ILogger log = loggers.CreateLogger("many");
            for (int i = 0; i < Count; i++)
                log.Log(LogLevel.Information, new EventId(i), "x", null, static (text, _) => text);
        });

        Assert.Equal(Count, lines.Length);
        for (int i = 0; i < Count; i++)
            Assert.EndsWith($"[{i}] x", lines[i], StringComparison.Ordinal);
    }

    [Fact]
    public void Informational_messages_from_Kestrel_are_filtered_out()
    {
        string[] lines = Written(static loggers => loggers.CreateLogger("Microsoft.AspNetCore.Server.Kestrel")
            .Log(LogLevel.Information, new EventId(1), "hello", null, static (text, _) => text));
        Assert.Empty(lines);
    }

    [Fact]
    public void Broken_pipe_does_not_fail_logging()
    {
        using var loggers = new LineLoggers(new BrokenPipe(), TimeProvider.System);
        ILogger log = loggers.CreateLogger("many");
        for (int i = 0; i < 10_000; i++)
            log.Log(LogLevel.Information, new EventId(i), "x", null, static (text, _) => text);
    }

    /// <summary>Simulates a pipe whose reader is alive but has stopped reading.</summary>
    [Fact]
    public async Task Logger_drops_messages_instead_of_blocking_if_its_output_stream_is_blocked()
    {
        const int Count = 50_000;
        using var output = new FullPipe();
        var loggers = new LineLoggers(output, TimeProvider.System);
        Task logged = Task.Run(
            () =>
            {
                ILogger log = loggers.CreateLogger("many");
                log.Log(LogLevel.Information, new EventId(0), "first", null, static (text, _) => text);
                output.IsWritten.Wait(TestContext.Current.CancellationToken);
                for (int i = 1; i < Count; i++)
                    log.Log(LogLevel.Information, new EventId(i), "x", null, static (text, _) => text);
                loggers.Dispose();
            },
            TestContext.Current.CancellationToken);
        await logged.WaitAsync(Hang.Limit, TestContext.Current.CancellationToken);

        output.HasFreeSpace.Set();
        string[] lines = (await output.LastWrite.WaitAsync(Hang.Limit, TestContext.Current.CancellationToken))
            .Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Contains($" Dropped {Count - lines.Length} log messages", lines[^1], StringComparison.Ordinal);
    }

    [Fact]
    public async Task Audit_entries_are_buffered_while_the_log_output_is_blocked_and_any_overflow_is_reported()
    {
        const int Small = 20_000;
        const int Large = 40;
        using var output = new FullPipe();
        using var loggers = new LineLoggers(output, TimeProvider.System);
        ILogger log = loggers.CreateLogger(AuditLog.Category);
        log.Log(LogLevel.Information, new EventId(0), "first", null, static (text, _) => text);
        output.IsWritten.Wait(TestContext.Current.CancellationToken);
        string large = new('x', 1 << 20);
        for (int i = 0; i < Small + Large; i++)
            log.Log(LogLevel.Information, new EventId(i), i < Small ? "x" : large, null, static (text, _) => text);

        output.HasFreeSpace.Set();
        string[] lines = (await output.LastWrite.WaitAsync(Hang.Limit, TestContext.Current.CancellationToken))
            .Split('\n', StringSplitOptions.RemoveEmptyEntries);
        int kept = lines.Length - 1;
        Assert.InRange(kept, Small, Small + Large - 1);
        Assert.Contains($"{AuditLog.Category}[0] Dropped {Small + Large - kept} audit entries", lines[^1], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(LogLevel.Debug)]
    [InlineData(LogLevel.Error)]
    public void The_level_applies_to_the_server_but_not_to_the_audit_log(LogLevel level)
    {
        using var loggers = new LineLoggers(Stream.Null, TimeProvider.System) { Level = level };

        Assert.Equal(level, Enum.GetValues<LogLevel>().First(loggers.CreateLogger("Coordination.Server").IsEnabled));
        Assert.True(loggers.CreateLogger("Coordination.Server.Audit").IsEnabled(LogLevel.Information));
    }

    private static string[] Written(Action<LineLoggers> log)
    {
        using var output = new MemoryStream();
        using (var loggers = new LineLoggers(output, TimeProvider.System))
            log(loggers);
        return Encoding.UTF8.GetString(output.ToArray()).Split('\n', StringSplitOptions.RemoveEmptyEntries);
    }

    private sealed class FullPipe : MemoryStream
    {
        private readonly TaskCompletionSource<string> _last = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private int _writes;

        public ManualResetEventSlim IsWritten { get; } = new();

        public ManualResetEventSlim HasFreeSpace { get; } = new();

        public Task<string> LastWrite => _last.Task;

        public override void Write(ReadOnlySpan<byte> buffer)
        {
            IsWritten.Set();
            HasFreeSpace.Wait();
            if (++_writes == 2)
                _last.SetResult(Encoding.UTF8.GetString(buffer));
        }

        public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));
    }

    private sealed class BrokenPipe : MemoryStream
    {
        public override void Write(byte[] buffer, int offset, int count) => throw new IOException("EPIPE");

        public override void Write(ReadOnlySpan<byte> buffer) => throw new IOException("EPIPE");
    }
}
