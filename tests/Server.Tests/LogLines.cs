using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Server.Tests;

internal static class LogLines
{
    /// <summary>Formats each logged message as one line with its event id, text and exception.</summary>
    public static string[] Lines(this FakeLoggerProvider log) =>
        [.. log.Collector.GetSnapshot().Select(static record => $"{record.Id.Id} {record.Message} {record.Exception}")];
}
