using Coordination.Protocol;

namespace Coordination.Server.Operations;

/// <summary>Adds credentials to the connection. The server responds immediately, ahead of queued requests.</summary>
internal sealed class AuthOperation() : Operation(OpCode.Auth)
{
    /// <summary>Authenticates the credentials in a request.</summary>
    /// <returns>False if the credentials are rejected. The server then closes the connection.</returns>
    public static bool Authenticate(ref JuteReader request, Identities identities)
    {
        AuthPacket packet = request.Read<AuthPacket>();
        return AccessControl.Authenticate(packet.Scheme, packet.Credentials, identities);
    }
}

/// <summary>
/// Handles one step of a SASL exchange, ahead of queued requests. If no SASL users are configured, the response is a null token without an
/// error, and the client continues unauthenticated.
/// </summary>
internal sealed class SaslOperation() : Operation(OpCode.Sasl)
{
    /// <summary>Processes the token in a request.</summary>
    /// <param name="identities">The connection's identities, to which the authenticated user is added.</param>
    /// <param name="exchange">The connection's exchange, or null if no users are configured.</param>
    /// <exception cref="JuteFormatException">The request has no token. The server then closes the connection.</exception>
    public static SaslStep Take(ref JuteReader request, Identities identities, SaslExchange? exchange)
    {
        if (request.Read<SaslToken>().Token is not { } token)
            throw new JuteFormatException(JuteError.InvalidValue, request.Position, "The SASL token is null.");
        if (exchange is null)
            return new SaslStep(true);

        SaslStep step = exchange.Take(token);
        if (step.User is not { } user)
            return step;

        bool fits = identities.Add(new Identity(AccessControl.SaslScheme, user))
            && (!identities.Rules.SaslSuperUsers.Contains(user) || identities.Add(new Identity(AccessControl.SuperScheme, "")));
        return fits ? step : default;
    }
}
