using System.Net.Sockets;
using Microsoft.Extensions.Logging;

namespace Coordination.Server.Commands;

/// <summary>The sd_notify protocol. Microsoft.Extensions.Hosting.Systemd expects a Generic Host, which this program lacks.</summary>
internal static class SystemdNotification
{
    public const string Variable = "NOTIFY_SOCKET";

    private const int SendTimeoutMilliseconds = 10_000;

    /// <summary>Completes the start of a unit with <c>Type=notify</c>.</summary>
    /// <param name="address">A path, or an abstract socket's name after <c>@</c>.</param>
    public static void SendReady(string address, ILogger logger)
    {
        try
        {
            using Socket socket = new(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified) { SendTimeout = SendTimeoutMilliseconds };
            socket.SendTo("READY=1"u8, new UnixDomainSocketEndPoint(address is ['@', .. var name] ? $"\0{name}" : address));
        }
        catch (Exception e) when (e is SocketException or ArgumentException)
        {
            string reason = e.Message.TrimEnd('.');
            ProcessLog.LogNotifyFailed(logger, reason, address);
        }
    }
}
