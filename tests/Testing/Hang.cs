namespace Coordination.Testing;

/// <summary>The timeout for every event that a test expects.</summary>
public static class Hang
{
    /// <summary>The timeout is so long that only a hang reaches it, even on a busy machine. It is not a check of speed.</summary>
    public static readonly TimeSpan Limit = TimeSpan.FromMinutes(3);
}
