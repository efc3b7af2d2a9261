namespace Coordination.Fuzz.Tests.Serving;

internal enum FuzzActionKind
{
    /// <summary>A new connection is accepted and replaces the connection in the given slot.</summary>
    Accept,

    Send,

    Disconnect,

    /// <summary>The disk persists all pending log entries.</summary>
    Persist,

    /// <summary>Turns off, or back on, the automatic persisting of log entries after each loop iteration.</summary>
    HoldLog,

    /// <summary>The clock advances.</summary>
    Advance,

    /// <summary>Free disk space drops to the reserved minimum, or recovers.</summary>
    Reserve,
}

/// <summary>One step of a fuzzing run. A list of actions is enough to reproduce a failure.</summary>
/// <param name="Slot">The index of the connection.</param>
/// <param name="Number">A duration in milliseconds, or 0 (off) or 1 (on) for an action that toggles a condition.</param>
internal sealed record FuzzAction(FuzzActionKind Kind, int Slot = 0, byte[]? Bytes = null, int Number = 0)
{
    public override string ToString() => $"{Kind} {Slot} {Number} {(Bytes is null ? "" : Convert.ToHexString(Bytes))}";
}
