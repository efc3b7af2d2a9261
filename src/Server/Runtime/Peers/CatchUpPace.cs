namespace Coordination.Server.Runtime.Peers;

/// <summary>Detects a learner that cannot catch up, by comparing its transfer rate with the rate at which the history grows.</summary>
internal sealed class CatchUpPace
{
    private (long At, long Sent, long Written)? _start;

    /// <summary>Compares the two rates once every <paramref name="period"/> milliseconds.</summary>
    /// <param name="sent">The total bytes sent to the learner so far.</param>
    /// <param name="written">The total size, as packets, of all entries appended to the history so far.</param>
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
