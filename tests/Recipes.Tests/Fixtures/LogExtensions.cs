using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>Formats collected log entries as text, including their exceptions.</summary>
internal static class LogExtensions
{
    public static string Text(this FakeLogCollector log) => string.Join('\n', log.GetSnapshot().Select(Format));

    /// <summary>Returns the warnings and errors.</summary>
    public static string[] Problems(this FakeLogCollector log) =>
        [.. log.GetSnapshot().Where(static record => record.Level >= LogLevel.Warning).Select(Format)];

    private static string Format(FakeLogRecord record) => $"{record.Message} {record.Exception}";
}
