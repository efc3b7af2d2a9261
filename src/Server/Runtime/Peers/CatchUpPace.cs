namespace Coordination.Server.Runtime.Peers;

/// <summary>Compares how fast a learner receives its synchronization with how fast the history grows, one period at a time.</summary>
internal sealed class CatchUpPace
{
    private (long At, long Sent, long Written)? _start;

    /// <summary>Ends the current period if it is over.</summary>
    /// <param name="now">Monotonic milliseconds.</param>
    /// <param name="period">The length of a period in milliseconds.</param>
    /// <param name="sent">The bytes that the learner's connection has accepted so far.</param>
    /// <param name="written">The bytes that sending every entry of the history so far would take.</param>
    /// <returns>Both rates in bytes per second, if the learner has fallen further behind during the period. Otherwise null.</returns>
    public (long Sent, long Written)? Check(long now, long period, long sent, long written)
    {
        (long at, long sentBefore, long writtenBefore) = _start ??= (now, sent, written);
        if (now - at < period)
            return null;

        _start = (now, sent, written);
        return sent - sentBefore < written - writtenBefore
            ? ((sent - sentBefore) * 1000 / (now - at), (written - writtenBefore) * 1000 / (now - at))
            : null;
    }
}
