using Coordination.Testing;
using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Client.Tests;

/// <summary>Waits for log messages. The client writes its log on the thread pool, so a message can appear after the call returns.</summary>
internal static class LogWaiting
{
    public static async Task<string> WaitForAsync(this FakeLogger logger, string text)
    {
        await Eventually.HoldsAsync(
            () => Find() is not null, () => $"the log lacks '{text}':\n{string.Join('\n', logger.Collector.GetSnapshot())}");
        return Find()!;

        string? Find() => logger.Collector.GetSnapshot().FirstOrDefault(record => record.Message.Contains(text, StringComparison.Ordinal))?.Message;
    }
}
