using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Testing;

/// <summary>Collects the logs of all servers of an ensemble, and formats them with timestamps for the output of a failed test.</summary>
public sealed class MemberLog : ILoggerFactory
{
    private readonly DateTimeOffset _start = TimeProvider.System.GetUtcNow();
    private readonly FakeLogCollector _collector = FakeLogCollector.Create(new() { CollectRecordsForDisabledLogLevels = false });

    /// <inheritdoc/>
    public ILogger CreateLogger(string categoryName)
    {
        FakeLogger logger = new(_collector, categoryName[(categoryName.LastIndexOf('.') + 1)..]);
        logger.ControlLevel(LogLevel.Trace, enabled: false);
        logger.ControlLevel(LogLevel.Debug, enabled: false);
        return logger;
    }

    /// <inheritdoc/>
    public void AddProvider(ILoggerProvider provider)
    {
    }

    /// <inheritdoc/>
    public void Dispose()
    {
    }

    /// <summary>Adds a message from the test to the log.</summary>
    public void Note(string line) => CreateLogger("test").LogInformation("{Line}", line);

    /// <inheritdoc/>
    public override string ToString() => string.Join('\n', _collector.GetSnapshot().Select(
        record => $"{(record.Timestamp - _start).TotalMilliseconds,8:0.0} {record.Category}: {record.Message} {record.Exception}"));
}
