using System.Diagnostics;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Coordination.Client;

/// <summary>The names to use when you collect the client's traces and metrics, for example with OpenTelemetry.</summary>
public static class CoordinationDiagnostics
{
    /// <summary>
    /// The name of the activity source, which emits one span per operation. Znode paths appear on spans, never on metrics.
    /// </summary>
    public const string ActivitySourceName = "Coordination";

    /// <summary>The name of the meter.</summary>
    public const string MeterName = "Coordination";

    private static readonly AsyncLocal<bool> RootSpansSuppressed = new();

    // The key is the session stream, which identifies a client even behind an application's decorator.
    private static readonly ConditionalWeakTable<object, ILogger> Loggers = [];

    /// <summary>
    /// Gets a value indicating whether a span may be started now. It is <see langword="false"/> inside <see cref="SuppressRootSpans"/> unless
    /// an activity is running.
    /// </summary>
    public static bool CanStartSpan => !RootSpansSuppressed.Value || HasRunningParent;

    /// <summary>Whether an activity is running. Background work can inherit the activity of a request that ended long ago.</summary>
    internal static bool HasRunningParent => Activity.Current is { IsStopped: false };

    /// <summary>
    /// Marks the current asynchronous flow, and the tasks that it starts, as background work. Its calls create spans only as children of a
    /// running activity, so a polling loop does not create a trace for every call.
    /// </summary>
    /// <returns>A scope that ends the suppression when it is disposed.</returns>
    public static IDisposable SuppressRootSpans()
    {
        var scope = new Scope(RootSpansSuppressed.Value);
        RootSpansSuppressed.Value = true;
        return scope;
    }

    /// <summary>Returns a client's logger, for a recipe that is built on that client.</summary>
    /// <param name="client">The client, or a decorator of it.</param>
    /// <returns>
    /// A logger that writes in the background, and escapes line breaks and control characters in an entry's values. It discards its entries
    /// if the client has no logger.
    /// </returns>
    public static ILogger GetLogger(ICoordinationClient client)
    {
        ArgumentNullException.ThrowIfNull(client);
        return client.SessionChanges is { } key && Loggers.TryGetValue(key, out ILogger? logger) ? logger : NullLogger.Instance;
    }

    internal static void SetLogger(ICoordinationClient client, ILogger logger) => Loggers.Add(client.SessionChanges, logger);

    private sealed class Scope(bool wasSuppressed) : IDisposable
    {
        public void Dispose() => RootSpansSuppressed.Value = wasSuppressed;
    }
}
