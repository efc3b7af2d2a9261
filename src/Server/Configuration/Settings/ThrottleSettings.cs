namespace Coordination.Server.Configuration;

/// <summary>The throttles, all off by default. Some settings have an alias, because Apache documents one name but reads another.</summary>
internal static class ThrottleSettings
{
    public static SettingGroup Throttles { get; } = new("Throttles",
    [
        Setting.Number("requestThrottleLimit", "requests", (0, int.MaxValue), o => o.RequestThrottleLimit, (o, v) => o.RequestThrottleLimit = (int)v,
            "The number of requests in progress at which the server stops reading new ones. The lower of this and "
            + "`globalOutstandingLimit` applies. 0 means no limit.")
            with { Aliases = ["request_throttle_max_requests"] },
        Setting.Number("largeRequestThreshold", "bytes", (-1, int.MaxValue), o => o.LargeRequestThreshold, (o, v) => o.LargeRequestThreshold = (int)v,
            "The size above which a request counts as large. With -1, no request does."),
        Setting.Number("largeRequestMaxBytes", "bytes", (1, int.MaxValue), o => o.LargeRequestMaxBytes, (o, v) => o.LargeRequestMaxBytes = (int)v,
            "The maximum total size of large requests in flight. A request that exceeds it closes its connection."),
        Setting.Number("connectionMaxTokens", "tokens", (0, int.MaxValue), o => o.ConnectionThrottle.Tokens, (o, v) => o.ConnectionThrottle.Tokens = (int)v,
            "The size of the token bucket that limits how fast sessions open. A client is rejected if too few tokens remain. 0 disables "
            + "the throttle.")
            with { Aliases = ["connection_throttle_tokens"] },
        Setting.Milliseconds("connectionTokenFillTime", (1, int.MaxValue), o => o.ConnectionThrottle.FillTime, (o, v) => o.ConnectionThrottle.FillTime = v,
            "The interval between refills of the bucket.")
            with { Aliases = ["connection_throttle_fill_time"] },
        Setting.Number("connectionTokenFillCount", "tokens", (1, int.MaxValue), o => o.ConnectionThrottle.FillCount,
            (o, v) => o.ConnectionThrottle.FillCount = (int)v, "The number of tokens added by each refill.")
            with { Aliases = ["connection_throttle_fill_count"] },
        Setting.Number("connectionFreezeTime", "ms", (-1, int.MaxValue), o => (long)(o.ConnectionThrottle.FreezeTime?.TotalMilliseconds ?? -1),
            (o, v) => o.ConnectionThrottle.FreezeTime = v < 0 ? null : TimeSpan.FromMilliseconds(v),
            "The interval between adjustments of the probability that a connection is dropped. -1 disables random drops.")
            with { Aliases = ["connection_throttle_freeze_time"] },
        Setting.Fraction("connectionDropIncrease", (0, 1), o => o.ConnectionThrottle.DropIncrease, (o, v) => o.ConnectionThrottle.DropIncrease = v,
            "How much the drop probability increases while the bucket is empty.")
            with { Aliases = ["connection_throttle_drop_increase"] },
        Setting.Fraction("connectionDropDecrease", (0, 1), o => o.ConnectionThrottle.DropDecrease, (o, v) => o.ConnectionThrottle.DropDecrease = v,
            "How much the drop probability decreases otherwise.")
            with { Aliases = ["connection_throttle_drop_decrease"] },
        Setting.Fraction("connectionDecreaseRatio", (0, 1), o => o.ConnectionThrottle.DecreaseRatio, (o, v) => o.ConnectionThrottle.DecreaseRatio = v,
            "The drop probability decreases only while at most this fraction of the bucket is used.")
            with { Aliases = ["connection_throttle_decrease_ratio"] },
        Setting.Switch("connection_throttle_weight_enabled", o => o.ConnectionThrottle.Weighted, (o, v) => o.ConnectionThrottle.Weighted = v,
            "Whether sessions cost the following weights. With `no`, each costs one token."),
        Setting.Number("connection_throttle_global_session_weight", "tokens", (1, int.MaxValue), o => o.ConnectionThrottle.NewSessionWeight,
            (o, v) => o.ConnectionThrottle.NewSessionWeight = (int)v, "The cost of a new global session."),
        Setting.Number("connection_throttle_local_session_weight", "tokens", (1, int.MaxValue), o => o.ConnectionThrottle.NewLocalSessionWeight,
            (o, v) => o.ConnectionThrottle.NewLocalSessionWeight = (int)v, "The cost of a new local session."),
        Setting.Number("connection_throttle_renew_session_weight", "tokens", (1, int.MaxValue), o => o.ConnectionThrottle.ReturningSessionWeight,
            (o, v) => o.ConnectionThrottle.ReturningSessionWeight = (int)v, "The cost of resuming a session."),
    ]);
}
