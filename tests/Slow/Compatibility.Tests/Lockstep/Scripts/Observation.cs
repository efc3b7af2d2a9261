namespace Coordination.Compatibility.Tests.Lockstep.Scripts;

/// <summary>One observation of a client, such as a reply or a closed connection.</summary>
/// <param name="Kind">The kind of observation.</param>
/// <param name="Request">The request, if this is a reply.</param>
/// <param name="Frame">The frame, or an empty array if there was none.</param>
internal sealed record Observation(ObservationKind Kind, ScriptRequest? Request, byte[] Frame)
{
    public static Observation End { get; } = new(ObservationKind.End, null, []);

    public static Observation Silence { get; } = new(ObservationKind.Silence, null, []);

    /// <inheritdoc/>
    public override string ToString() => Kind switch
    {
        ObservationKind.End => "end of the connection",
        ObservationKind.Silence => "nothing",
        _ => $"{Kind}{(Request is null ? "" : $" to {Request}")}: {string.Join(' ', Answer.Decode(this))}",
    };
}

/// <summary>The kinds of observation.</summary>
internal enum ObservationKind
{
    /// <summary>The response to a handshake.</summary>
    Handshake,

    /// <summary>The reply to a request.</summary>
    Reply,

    /// <summary>A watch event.</summary>
    Event,

    /// <summary>The connection ended.</summary>
    End,

    /// <summary>No data arrived before the timeout.</summary>
    Silence,
}
