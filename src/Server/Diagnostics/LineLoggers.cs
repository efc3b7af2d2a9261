using System.Globalization;
using System.Text;
using System.Text.Json;
using Microsoft.Extensions.Logging;

namespace Coordination.Server.Diagnostics;

/// <summary>
/// Writes the standalone program's log to standard output, one line per message, in the format of .NET's console logger. The console logger
/// itself is not used, because it needs a service container, which would add 10% to the CPU time of startup. A dedicated thread writes the
/// lines, so a stalled reader cannot block the server. If too many lines are waiting, new ones are dropped and counted.
/// </summary>
internal sealed class LineLoggers : ILoggerFactory
{
    private const int MaxWaiting = 10_000;

    /// <summary>
    /// The queue size, in characters, at which audit entries are dropped. The line limit <see cref="MaxWaiting"/> does not apply to them,
    /// because one transaction can produce more entries than that.
    /// </summary>
    private const int MaxWaitingAuditChars = 32 << 20;

    private static readonly TimeSpan FlushTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan PauseBetweenWrites = TimeSpan.FromMilliseconds(2);

    private readonly object _gate = new();
    private readonly Stream _output;
    private readonly TimeProvider _time;
    private readonly Thread _thread;
    private StringBuilder _waiting = new();
    private StringBuilder _writing = new();
    private int _lines;
    private long _dropped;
    private long _droppedAudit;
    private bool _isWriting;
    private bool _isDisposed;

    public LineLoggers(Stream output, TimeProvider time)
    {
        _output = output;
        _time = time;
        _thread = new Thread(Run) { IsBackground = true, Name = "Coordination messages" };
        _thread.Start();
    }

    public bool AsJson { get; init; }

    /// <summary>Whether each message starts with its priority for the <see cref="Journal"/>.</summary>
    public bool WritesPriorities { get; init; }

    /// <summary>The minimum level of the loggers that are created from now on.</summary>
    public LogLevel Level { get; set; } = LogLevel.Information;

    /// <inheritdoc/>
    public ILogger CreateLogger(string categoryName) => new LineLogger(this, categoryName, LevelOf(categoryName));

    /// <inheritdoc/>
    public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException(
        "This logger factory writes only to standard output and does not support providers.");

    /// <summary>Writes unformatted text in order with the messages. The text is never dropped.</summary>
    public void WriteLine(string text)
    {
        lock (_gate)
        {
            _waiting.Append(text).Append('\n');
            _lines++;
            Monitor.PulseAll(_gate);
        }
    }

    /// <summary>Writes the queued lines and ends the thread. It times out if the output is not being read.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            Monitor.PulseAll(_gate);
        }

        _thread.Join(FlushTimeout);
    }

    private LogLevel LevelOf(string category)
    {
        // A quieter log must not turn off the audit log.
        if (string.Equals(category, AuditLog.Category, StringComparison.Ordinal))
            return LogLevel.Information;
        return Level < LogLevel.Warning && category.StartsWith("Microsoft.AspNetCore", StringComparison.Ordinal) ? LogLevel.Warning : Level;
    }

    private void Add(LogLevel level, string category, EventId id, string message, Exception? exception)
    {
        lock (_gate)
        {
            bool isAudit = string.Equals(category, AuditLog.Category, StringComparison.Ordinal);
            if (isAudit ? _waiting.Length >= MaxWaitingAuditChars : _lines >= MaxWaiting)
            {
                (isAudit ? ref _droppedAudit : ref _dropped)++;
                return;
            }

            Append(level, category, id, message, exception);
            _lines++;
            if (!_isWriting)
                Monitor.PulseAll(_gate);
        }
    }

    private void Append(LogLevel level, string category, EventId id, string message, Exception? exception)
    {
        if (WritesPriorities)
            _waiting.Append(Journal.PrefixOf(level));
        if (AsJson)
        {
            AppendJson(level, category, id, exception is null ? message : $"{message} {exception}");
            return;
        }

        _waiting.Append(CultureInfo.InvariantCulture, $"{_time.GetUtcNow():yyyy-MM-dd HH:mm:ss.fff} {NameOf(level)}: {category}[{id.Id}] ");
        _waiting.Append(LogText.OneLine(message));
        if (exception is not null)
            _waiting.Append(' ').Append(LogText.OneLine(exception.ToString()));
        _waiting.Append('\n');
    }

    private void AppendJson(LogLevel level, string category, EventId id, string message)
    {
        // Encode to UTF-8 first. That replaces unpaired surrogates, which the JSON encoder would reject.
        JsonEncodedText text = JsonEncodedText.Encode(Encoding.UTF8.GetBytes(message));
        _waiting.Append(CultureInfo.InvariantCulture, $$"""{"kind":"log","time":"{{_time.GetUtcNow().UtcDateTime:O}}","level":"{{level}}",""");
        _waiting.Append(CultureInfo.InvariantCulture, $"\"category\":\"{JsonEncodedText.Encode(category)}\",\"eventId\":{id.Id},");
        _waiting.Append("\"message\":\"").Append(text.Value).Append("\"}\n");
    }

    private static string NameOf(LogLevel level) => level switch
    {
        LogLevel.Trace => "trce",
        LogLevel.Debug => "dbug",
        LogLevel.Information => "info",
        LogLevel.Warning => "warn",
        LogLevel.Error => "fail",
        _ => "crit",
    };

    private void Run()
    {
        while (Take())
        {
            byte[] bytes = Encoding.UTF8.GetBytes(_writing.ToString());
            _writing.Clear();
            try
            {
                _output.Write(bytes);
                _output.Flush();
            }
            catch (IOException)
            {
                // The output is closed. The server keeps running.
            }
        }
    }

    private bool Take()
    {
        lock (_gate)
        {
            // Wait for more lines, so that a burst does not cost a wake-up and a write for each line.
            if (_isWriting && !_isDisposed)
                Monitor.Wait(_gate, PauseBetweenWrites);
            _isWriting = false;
            while (_lines == 0 && !_isDisposed)
                Monitor.Wait(_gate);
            if (_lines == 0)
                return false;

            if (_dropped > 0)
                Append(LogLevel.Warning, "Coordination.Server", default,
                    Invariant($"Dropped {_dropped} log messages because standard output was not being read fast enough"), null);
            if (_droppedAudit > 0)
                Append(LogLevel.Error, AuditLog.Category, default,
                    Invariant($"Dropped {_droppedAudit} audit entries because standard output was not being read fast enough"), null);
            _isWriting = true;
            _lines = 0;
            _dropped = _droppedAudit = 0;
            (_waiting, _writing) = (_writing, _waiting);
            return true;
        }
    }

    private sealed class LineLogger(LineLoggers loggers, string category, LogLevel minimum) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= minimum && logLevel != LogLevel.None;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (IsEnabled(logLevel))
                loggers.Add(logLevel, category, eventId, formatter(state, exception), exception);
        }
    }
}
