namespace Coordination.Protocol;

/// <summary>
/// A protocol extension that asks a member whether it can serve a session. A client sends <see cref="Question"/> as the first bytes of a
/// connection, before any TLS handshake. The member answers with one byte, and the connection then continues like a new one. The client
/// therefore reaches the member that has answered, even through a load balancer.
/// </summary>
internal static class ServingProbe
{
    public const byte Serving = (byte)'y';

    public const byte NotServing = (byte)'n';

    /// <summary>No frame, four-letter command or TLS record starts with its first byte.</summary>
    public static ReadOnlySpan<byte> Question => "?srv"u8;
}
