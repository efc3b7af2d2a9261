using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Coordination.Cli.Ui;

/// <summary>Writes the dashboard's log messages, which record every change, to standard error.</summary>
internal sealed class DashboardNotes(Output output) : ILoggerProvider, ILogger
{
    public ILogger CreateLogger(string categoryName) => categoryName == "Coordination.Dashboard" ? this : NullLogger.Instance;

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Information;

    public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
        output.Note($"{formatter(state, exception)} {exception?.Message}".TrimEnd());

    public void Dispose()
    {
        // Nothing to dispose: the Output belongs to the command.
    }
}
