namespace Coordination.Testing;

/// <summary>The clock of a machine whose time of day is wrong. Its timers run in real time.</summary>
public sealed class OffsetTimeProvider(TimeSpan offset) : TimeProvider
{
    /// <inheritdoc/>
    public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + offset;
}
