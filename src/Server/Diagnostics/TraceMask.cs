namespace Coordination.Server.Diagnostics;

/// <summary>
/// A bit mask that selects the events to log at Debug level. It uses the same bits as Apache's <c>ZooTrace</c>, and the four-letter
/// commands <c>gtmk</c> and <c>stmk</c> get and set it. Only the session and warning bits have an effect, because this server never traces
/// requests or packets.
/// </summary>
internal sealed class TraceMask
{
    /// <summary>Sessions that are opened, closed, resumed or rejected.</summary>
    public const long Session = 1 << 5;

    /// <summary>Unusual events other than session changes.</summary>
    public const long Warning = 1 << 8;

    /// <summary>Apache's default: client requests, server packets, sessions, warnings.</summary>
    public const long Default = 0x132;

    private long _value = Default;

    public long Value
    {
        get => Volatile.Read(ref _value);
        set => Volatile.Write(ref _value, value);
    }

    public bool Has(long bit) => (Value & bit) != 0;
}
