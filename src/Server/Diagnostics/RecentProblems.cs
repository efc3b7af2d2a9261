using Coordination.Server.Consensus;
using Coordination.Server.Threading;
using Microsoft.Extensions.Logging;

namespace Coordination.Server.Diagnostics;

/// <summary>A warning or an error in the server's log.</summary>
/// <param name="EventId">Its id in the log event reference.</param>
/// <param name="LoggedAt">When it was last logged, in monotonic milliseconds.</param>
internal sealed record LoggedProblem(LogLevel Level, int EventId, string Text, long LoggedAt);

/// <summary>
/// Forwards the server's log messages, and keeps the latest warning or error of each event id for the command <c>diag</c>, even if the
/// application's logger discards it.
/// </summary>
internal sealed class RecentProblems(ILogger inner, MonotonicClock clock) : ILogger
{
    private const int MaxProblems = 64;
    private const int MaxTextLength = 2000;

    /// <summary>The event id that all configuration warnings share.</summary>
    private const int ConfigurationEvent = 500;

    private readonly Lock _gate = new();
    private readonly List<LoggedProblem> _problems = [];

    /// <summary>Returns the problems since the member last joined a quorum, errors first and then the newest first.</summary>
    public LoggedProblem[] Read()
    {
        lock (_gate)
            return [.. Enumerable.Reverse(_problems).OrderByDescending(static problem => problem.Level)];
    }

    /// <summary>Forgets the recorded problems once the member serves clients, because whatever kept it from serving is resolved.</summary>
    public void OnStatusChanged(PeerStatus status, bool isServing)
    {
        if (!status.IsEstablished || !isServing)
            return;

        lock (_gate)
            _problems.Clear();
    }

    /// <inheritdoc/>
    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => inner.BeginScope(state);

    /// <inheritdoc/>
    public bool IsEnabled(LogLevel logLevel) => logLevel is >= LogLevel.Warning and < LogLevel.None || inner.IsEnabled(logLevel);

    /// <inheritdoc/>
    public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        if (logLevel > LogLevel.Warning || (logLevel == LogLevel.Warning && !IsSkipped(eventId.Id)))
            Keep(logLevel, eventId.Id, Format(state, exception));
        if (inner.IsEnabled(logLevel))
            inner.Log(logLevel, eventId, state, exception, Format);

        string Format(TState values, Exception? error) => LogText.OneLine(formatter(values, error));
    }

    /// <summary>
    /// Whether <c>diag</c> omits a warning. Warnings about clients can reveal session ids and znode paths, and <c>diag</c> needs no
    /// authentication. Event 203 has only an address. Events 402 and 503 only repeat settings that <c>diag</c> reports anyway.
    /// </summary>
    private static bool IsSkipped(int warning) => warning is (>= 200 and < 400 and not 203) or 600 or 830 or 883 or 884 or 402 or 503;

    private void Keep(LogLevel level, int id, string message)
    {
        string text = string.Concat(message.Take(MaxTextLength).Select(static c => char.IsControl(c) ? ' ' : c));
        lock (_gate)
        {
            _problems.RemoveAll(problem => problem.EventId == id && (id != ConfigurationEvent || problem.Text == text));
            if (_problems.Count == MaxProblems)
                _problems.RemoveAt(0);
            _problems.Add(new LoggedProblem(level, id, text, clock.Milliseconds));
        }
    }
}
