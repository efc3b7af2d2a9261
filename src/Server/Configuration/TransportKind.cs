using Coordination.Server.Storage;

namespace Coordination.Server.Configuration;

/// <summary>The transport for established connections of clients and members. Handshakes always use streams.</summary>
internal enum TransportKind
{
    /// <summary>One epoll thread, which also runs the event loop. Where epoll is unavailable, it selects <see cref="Streams"/>.</summary>
    Polling,

    /// <summary>Portable .NET sockets, whose operations complete on the thread pool.</summary>
    Streams,
}

internal static class TransportDefault
{
    /// <summary>Set this environment variable to <c>streams</c> to run tests or benchmarks, with their child processes, without epoll.</summary>
    public const string Variable = "COORDINATION_DEFAULT_TRANSPORT";

    public static TransportKind Kind { get; } =
        NativeLinux.IsEnabled && !string.Equals(Environment.GetEnvironmentVariable(Variable), "streams", StringComparison.OrdinalIgnoreCase)
            ? TransportKind.Polling
            : TransportKind.Streams;
}
