namespace Coordination.Testing;

/// <summary>Holds the timeout that tests use whenever they wait for an expected event.</summary>
public static class Hang
{
    /// <summary>A timeout so long that only a hang exceeds it, even on a busy machine. It does not test speed.</summary>
    public static readonly TimeSpan Limit = TimeSpan.FromMinutes(3);
}
