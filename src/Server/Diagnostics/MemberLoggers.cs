using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Coordination.Server.Diagnostics;

/// <summary>Adds a member's id to the log category, so that the messages of servers that share a factory can be told apart.</summary>
internal sealed class MemberLoggers(long id, ILoggerFactory factory) : ILoggerFactory
{
    /// <summary>Wraps the application's factory. If that is null, all messages are discarded.</summary>
    public static ILoggerFactory For(long id, ILoggerFactory? factory) =>
        factory is null ? NullLoggerFactory.Instance : new MemberLoggers(id, factory);

    /// <inheritdoc/>
    public ILogger CreateLogger(string categoryName) => factory.CreateLogger(Invariant($"{categoryName}.{id}"));

    /// <inheritdoc/>
    public void AddProvider(ILoggerProvider provider) => factory.AddProvider(provider);

    /// <summary>Does nothing, because the application owns the factory.</summary>
    public void Dispose()
    {
    }
}
