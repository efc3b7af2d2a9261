using Coordination.Testing;
using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Client.Tests;

/// <summary>The client writes its log on the thread pool, so a test has to wait for a line.</summary>
internal static class LogWaiting
{
    /// <summary>Waits for a log message that contains the text, and returns that message.</summary>
    public static async Task<string> WaitForAsync(this FakeLogger logger, string text)
    {
        await Eventually.HoldsAsync(() => Find() is not null, () => string.Join('\n', logger.Collector.GetSnapshot()));
        return Find()!;

        string? Find() => logger.Collector.GetSnapshot().FirstOrDefault(record => record.Message.Contains(text, StringComparison.Ordinal))?.Message;
    }
}
