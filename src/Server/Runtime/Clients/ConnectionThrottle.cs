namespace Coordination.Server.Runtime.Clients;

/// <summary>Limits the rate of handshakes with a token bucket, after dropping some at random (the BLUE queue discipline).</summary>
/// <param name="random">Returns a number in the range [0, 1).</param>
/// <param name="opensLocally">Whether new sessions are local.</param>
internal sealed class ConnectionThrottle(ConnectionThrottleOptions options, Func<double> random, long now, bool opensLocally = false)
{
    private readonly long _fillMilliseconds = Math.Max(1, (long)options.FillTime.TotalMilliseconds);
    private long _tokens = options.Tokens;
    private long _filledAt = now;
    private long _adjustedAt = now;

    /// <summary>The probability that a handshake is dropped before the bucket is checked.</summary>
    public double DropProbability { get; private set; }

    public long Deficit => options.Tokens - _tokens;

    /// <summary>Takes the tokens for a new or a reconnecting session. Returns false if the connection must be rejected.</summary>
    public bool Admits(bool isNew, long now)
    {
        if (options.Tokens == 0)
            return true;

        int cost = !options.Weighted ? 1 : isNew ? NewSessionWeight : options.ReturningSessionWeight;
        Fill(now);
        if (options.FreezeTime is { } freeze && Drops(now, (long)freeze.TotalMilliseconds))
            return false;
        if (_tokens < cost)
            return false;

        _tokens -= cost;
        return true;
    }

    private int NewSessionWeight => opensLocally ? options.NewLocalSessionWeight : options.NewSessionWeight;

    private void Fill(long now)
    {
        long elapsed = now - _filledAt;
        if (elapsed <= _fillMilliseconds)
            return;

        // Cap the refill at the bucket's size, because the idle time multiplied by the fill count could overflow.
        double refill = Math.Min(options.Tokens, (double)elapsed * options.FillCount / _fillMilliseconds);
        _tokens = Math.Min(_tokens + (long)refill, options.Tokens);
        _filledAt = now;
    }

    private bool Drops(long now, long freeze)
    {
        if (now - _adjustedAt > freeze)
        {
            _adjustedAt = now;
            if (_tokens == 0)
                DropProbability = Math.Min(DropProbability + options.DropIncrease, 1);
            else if (Deficit <= (long)Math.Round(options.Tokens * options.DecreaseRatio))
                DropProbability = Math.Max(DropProbability - options.DropDecrease, 0);
        }

        return random() < DropProbability;
    }
}
