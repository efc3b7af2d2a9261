using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Server.Tests;

internal static class LogLines
{
    /// <summary>Each message so far as one line: its event id, its text and its exception.</summary>
    public static string[] Lines(this FakeLoggerProvider log) =>
        [.. log.Collector.GetSnapshot().Select(static record => $"{record.Id.Id} {record.Message} {record.Exception}")];
}
