namespace Coordination.Testing;

/// <summary>A synchronization context whose thread is blocked forever, so that it never runs a callback.</summary>
public sealed class BlockedContext : SynchronizationContext
{
    /// <inheritdoc/>
    public override void Post(SendOrPostCallback d, object? state)
    {
    }

    /// <inheritdoc/>
    public override void Send(SendOrPostCallback d, object? state) => throw new InvalidOperationException("The context is blocked.");
}
