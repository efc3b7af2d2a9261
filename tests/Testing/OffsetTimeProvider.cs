namespace Coordination.Testing;

/// <summary>A clock whose time of day is off by a fixed offset. Its timers run in real time.</summary>
public sealed class OffsetTimeProvider(TimeSpan offset) : TimeProvider
{
    /// <inheritdoc/>
    public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + offset;
}
