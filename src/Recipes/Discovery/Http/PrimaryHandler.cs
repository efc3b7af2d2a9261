using System.Runtime.CompilerServices;

namespace Coordination.Recipes;

/// <summary>Gives both discovery APIs access to the connection settings of a primary handler.</summary>
internal static class PrimaryHandler
{
    /// <summary>Returns the handler that opens the connections, or null if it is unknown.</summary>
    public static SocketsHttpHandler? SocketsOf(HttpMessageHandler? primary)
    {
        try
        {
            return primary is HttpClientHandler client ? WrappedBy(client) : primary as SocketsHttpHandler;
        }
        catch (MissingFieldException)
        {
            // Another runtime may not have the field.
            return null;
        }
    }

    // HttpClientHandler only wraps a SocketsHttpHandler, but does not expose its connection settings.
    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_underlyingHandler")]
    private static extern ref SocketsHttpHandler WrappedBy(HttpClientHandler handler);
}
