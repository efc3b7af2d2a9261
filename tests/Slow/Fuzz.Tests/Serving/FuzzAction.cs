namespace Coordination.Fuzz.Tests.Serving;

/// <summary>The kinds of input that the replica receives.</summary>
internal enum FuzzActionKind
{
    /// <summary>A connection is accepted in a slot, and replaces the previous one.</summary>
    Accept,

    /// <summary>A frame arrives.</summary>
    Send,

    /// <summary>A connection breaks.</summary>
    Disconnect,

    /// <summary>The disk persists all pending log entries.</summary>
    Persist,

    /// <summary>The disk stops or resumes confirming log entries after each iteration.</summary>
    HoldLog,

    /// <summary>Time passes.</summary>
    Advance,

    /// <summary>Free disk space drops to the reserved minimum, or recovers.</summary>
    Reserve,
}

/// <summary>One step of a fuzzing run. A list of actions is enough to reproduce a failure.</summary>
/// <param name="Slot">The index of the connection.</param>
/// <param name="Number">Milliseconds, or 0 and 1 for off and on.</param>
internal sealed record FuzzAction(FuzzActionKind Kind, int Slot = 0, byte[]? Bytes = null, int Number = 0)
{
    public override string ToString() => $"{Kind} {Slot} {Number} {(Bytes is null ? "" : Convert.ToHexString(Bytes))}";
}
