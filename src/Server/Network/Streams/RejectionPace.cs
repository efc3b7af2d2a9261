namespace Coordination.Server.Network;

/// <summary>
/// Decides when to delay the rejection of an identity at its limit. Each retry costs a TLS handshake, so hundreds of leaked clients would
/// otherwise keep the processors busy. Occasional rejections are prompt, so that their clients can try another member. Thread-safe.
/// </summary>
internal sealed class RejectionPace
{
    public const int PromptPerPeriod = 20;

    /// <summary>The length of a delay, and of the period in which prompt rejections are counted.</summary>
    public static readonly TimeSpan Period = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private long _periodStart;
    private int _rejections;

    /// <summary>Counts a rejection, and returns whether to delay it.</summary>
    public bool ShouldDelay(TimeProvider time)
    {
        lock (_gate)
        {
            if (_rejections == 0 || time.GetElapsedTime(_periodStart) >= Period)
                (_periodStart, _rejections) = (time.GetTimestamp(), 0);
            return ++_rejections > PromptPerPeriod;
        }
    }
}
