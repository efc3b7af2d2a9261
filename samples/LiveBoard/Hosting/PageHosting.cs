using System.Net;
using System.Net.Sockets;

namespace LiveBoard;

/// <summary>Serves the page whose address LiveBoard prints.</summary>
internal static class PageHosting
{
    /// <summary>Unless <c>--urls</c> is set, listens on port 5080, or on any free port if 5080 is in use.</summary>
    public static void UsePageAddress(this WebApplicationBuilder builder)
    {
        if (builder.Configuration["urls"] is null)
            builder.WebHost.UseUrls($"http://127.0.0.1:{(IsFree(5080) ? 5080 : 0)}");
    }

    public static void UsePage(this WebApplication app, string name)
    {
        app.UseDefaultFiles(new DefaultFilesOptions { DefaultFileNames = [name] });

        // The tour and a single instance serve different pages at the same address, so the browser must not keep either.
        app.UseStaticFiles(new StaticFileOptions { OnPrepareResponse = file => file.Context.Response.Headers.CacheControl = "no-store" });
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
