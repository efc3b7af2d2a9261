namespace Coordination.Compatibility.Tests.Differential.Scripts;

/// <summary>
/// An event that a client observes, such as a reply or a closed connection. <c>Request</c> is set only for a reply, and <c>Frame</c> is
/// empty if no frame arrived.
/// </summary>
internal sealed record Observation(ObservationKind Kind, ScriptRequest? Request, byte[] Frame)
{
    public static Observation End { get; } = new(ObservationKind.End, null, []);

    public static Observation Silence { get; } = new(ObservationKind.Silence, null, []);

    /// <inheritdoc/>
    public override string ToString() => Kind switch
    {
        ObservationKind.End => "end of the connection",
        ObservationKind.Silence => "nothing",
        _ => $"{Kind}{(Request is null ? "" : $" to {Request}")}: {string.Join(' ', ResponseFields.Decode(this))}",
    };
}

internal enum ObservationKind
{
    Handshake,

    Reply,

    /// <summary>A watch event.</summary>
    Event,

    /// <summary>The connection ended.</summary>
    End,

    /// <summary>No data arrived before the timeout.</summary>
    Silence,
}
