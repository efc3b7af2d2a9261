using System.Net;
using System.Net.Sockets;

namespace LiveBoard;

/// <summary>Chooses the address of the page.</summary>
internal static class PageAddress
{
    /// <summary>Unless <c>--urls</c> is set, listens on port 5080, or on any free port if 5080 is in use.</summary>
    public static void UsePageAddress(this WebApplicationBuilder builder)
    {
        if (builder.Configuration["urls"] is null)
            builder.WebHost.UseUrls($"http://127.0.0.1:{(IsFree(5080) ? 5080 : 0)}");
    }

    private static bool IsFree(int port)
    {
        try
        {
            using var probe = new TcpListener(IPAddress.Loopback, port);
            probe.Start();
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
