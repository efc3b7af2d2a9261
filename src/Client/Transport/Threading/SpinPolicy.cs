namespace Coordination.Client;

/// <summary>
/// Decides whether to spin for a response before sleeping. A nearby server responds sooner than a sleeping thread wakes up, but spinning
/// for a distant server wastes CPU time. After two spins without a response, the policy skips the next spin. Each further miss doubles the
/// number of skipped spins.
/// </summary>
internal sealed class SpinPolicy
{
    private const int MaxSkips = 1024;

    private int _nextSkips;
    private int _skipsLeft;

    /// <summary>Returns whether to spin. Call it exactly once per wait, because it counts the skipped spins.</summary>
    public bool ShouldSpin()
    {
        if (_skipsLeft == 0)
            return true;

        _skipsLeft--;
        return false;
    }

    public void Record(bool inTime)
    {
        _skipsLeft = inTime ? 0 : _nextSkips;
        _nextSkips = inTime ? 0 : Math.Clamp(_nextSkips * 2, 1, MaxSkips);
    }
}
