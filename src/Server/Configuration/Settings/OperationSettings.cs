using Coordination.Server.Threading;

namespace Coordination.Server.Configuration;

internal static class OperationSettings
{
    public static SettingGroup Monitoring { get; } = new("Monitoring",
    [
        Setting.Choice("coordination.logLevel", o => o.LogLevel, (o, v) => o.LogLevel = v,
            "The lowest level that the server executable logs. It does not affect the audit log or a hosted server."),
        new()
        {
            Key = "4lw.commands.whitelist",
            Range = "four-letter commands separated by commas, or *",
            Description =
                "The four-letter commands that the server answers. `srvr` is always enabled. `*` enables all except `rqld` and `ydld`, "
                + "which must be named.",
            Default = "`srvr`; without a file or embedded: all except `gtmk`, `hash`, `stmk`, `wchc`, `wchp`, `rqld` and `ydld`",
            Accepts = static _ => true,
            Apply = static (options, text) => options.FourLetterWords = new HashSet<string>(
                text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries).Append("srvr"), StringComparer.Ordinal),
            Show = static options => string.Join(',', options.FourLetterWords.Order(StringComparer.Ordinal)),
        },
        Setting.Milliseconds("coordination.slowRequestThreshold", (0, int.MaxValue), o => o.SlowRequestThreshold, (o, v) => o.SlowRequestThreshold = v,
            "A request that takes at least this long is logged, with its operation, path, session and client address. At most ten are "
            + "logged in 10 seconds. 0 turns the log off."),
    ]);

    /// <summary>Alternatives that benchmarks compare. Production servers do not need them.</summary>
    public static SettingGroup Measurement { get; } = new("Performance experiments",
    [
        Setting.Choice<TransportKind>("coordination.transport", o => o.Transport, (o, v) => o.Transport = v,
            "The transport for the connections of clients and members.")
            with { Default = "polling on Linux, streams elsewhere" },
        Setting.Choice<SyncStrategy>("coordination.sync", o => o.Sync, (o, v) => o.Sync = v,
            "Where fsync runs. `thread` always uses a dedicated thread. `inplace` uses the event loop when no other work is waiting."),
        Setting.Number("coordination.spin", "microseconds", (0, 1000), o => (long)o.Spin.TotalMicroseconds, (o, v) => o.Spin = TimeSpan.FromMicroseconds(v),
            "With polling, how long to spin for the next request before sleeping, while requests arrive in quick succession. 0 disables "
            + "spinning. The server never spins on one core, and an ensemble member spins for at most 30 microseconds."),
    ]);
}
