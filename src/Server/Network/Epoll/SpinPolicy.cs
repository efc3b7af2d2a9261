namespace Coordination.Server.Network;

/// <summary>
/// Decides whether the polling thread busy-waits (spins) for the next event before it sleeps. Waking a sleeping thread costs more than
/// answering one request, but a spin that finds no event wastes CPU. Spinning is on while a score is positive: an event that arrives
/// quickly raises the score, and a spin without an event lowers it by a larger amount.
/// </summary>
/// <param name="duration">How long to spin, in any time unit. Zero disables spinning.</param>
internal sealed class SpinPolicy(long duration)
{
    private const int MaxScore = 16;
    private const int MissPenalty = 4;

    // A measured sleep includes the wake-up latency, so a sleep of up to twice the spin duration still counts as short.
    private const int SleepFactor = 2;

    private int _score;

    public long Duration => duration;

    public bool ShouldSpin => _score > 0;

    /// <summary>An event arrived during a spin.</summary>
    public void RecordHit() => _score = Math.Min(_score + 1, MaxScore);

    /// <summary>A spin ended without an event.</summary>
    public void RecordMiss() => _score -= MissPenalty;

    public void RecordSleep(long elapsed)
    {
        if (elapsed <= duration * SleepFactor)
            _score = Math.Min(_score + 1, MaxScore);
        else
            _score = Math.Max(_score - 1, -MaxScore);
    }
}
