namespace Coordination.Server;

/// <summary>
/// Limits how fast sessions can be opened and resumed, using a token bucket. Optionally, the server also drops connections at random, with
/// a probability that rises while the bucket is empty. Without random drops, clients that arrive just after a refill could take every
/// token. A rejected connection is closed without a response.
/// </summary>
public sealed class ConnectionThrottleOptions
{
    /// <summary>The size of the token bucket (<c>connectionMaxTokens</c>).</summary>
    /// <value>A number of tokens, or 0 to disable the throttle. Default: 0.</value>
    public int Tokens { get; set; }

    /// <summary>The interval between refills of the bucket (<c>connectionTokenFillTime</c>).</summary>
    /// <value>1 ms to 24 days. Default: 1 ms.</value>
    public TimeSpan FillTime { get; set; } = TimeSpan.FromMilliseconds(1);

    /// <summary>The number of tokens added by each refill (<c>connectionTokenFillCount</c>).</summary>
    /// <value>1 or more. Default: 1.</value>
    public int FillCount { get; set; } = 1;

    /// <summary>The interval between adjustments of the drop probability (<c>connectionFreezeTime</c>).</summary>
    /// <value>0 ms to 24 days, or null to disable random drops. Default: null.</value>
    public TimeSpan? FreezeTime { get; set; }

    /// <summary>How much the drop probability increases while the bucket is empty (<c>connectionDropIncrease</c>).</summary>
    /// <value>0 to 1. Default: 0.02.</value>
    public double DropIncrease { get; set; } = 0.02;

    /// <summary>
    /// How much the drop probability decreases while the bucket is as full as <see cref="DecreaseRatio"/> requires
    /// (<c>connectionDropDecrease</c>).
    /// </summary>
    /// <value>0 to 1. Default: 0.002.</value>
    public double DropDecrease { get; set; } = 0.002;

    /// <summary>
    /// The largest fraction of the tokens that can be in use for the drop probability to decrease (<c>connectionDecreaseRatio</c>).
    /// </summary>
    /// <value>0 to 1. Default: 0.</value>
    public double DecreaseRatio { get; set; }

    /// <summary>
    /// Whether new and resumed sessions cost their configured weights instead of one token each
    /// (<c>connection_throttle_weight_enabled</c>).
    /// </summary>
    /// <value>Default: false.</value>
    public bool Weighted { get; set; }

    /// <summary>The cost of a new global session (<c>connection_throttle_global_session_weight</c>).</summary>
    /// <value>1 or more tokens. Default: 3.</value>
    public int NewSessionWeight { get; set; } = 3;

    /// <summary>The cost of a new local session (<c>connection_throttle_local_session_weight</c>).</summary>
    /// <value>1 or more tokens. Default: 1.</value>
    public int NewLocalSessionWeight { get; set; } = 1;

    /// <summary>The cost of resuming a session (<c>connection_throttle_renew_session_weight</c>).</summary>
    /// <value>1 or more tokens. Default: 2.</value>
    public int ReturningSessionWeight { get; set; } = 2;
}
