using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Coordination.Server;

namespace Coordination.Aspire.Hosting;

/// <summary>
/// Ends the sessions that remain in a persistent data directory from the previous AppHost run. Their client processes have exited, but
/// their locks and service registrations would otherwise last until the session timeout.
/// </summary>
internal static class EarlierSessions
{
    public static async Task ExpireAsync(EmbeddedServer server, CancellationToken cancellationToken)
    {
        using var connection = new TcpClient();
        await connection.ConnectAsync(IPEndPoint.Parse(server.ConnectionString), cancellationToken);
        await connection.GetStream().WriteAsync("dump"u8.ToArray(), cancellationToken);
        using var reader = new StreamReader(connection.GetStream());

        // The dump has a line "0x<session>:" for each session that owns ephemeral znodes.
        foreach (string line in (await reader.ReadToEndAsync(cancellationToken)).Split('\n'))
        {
            if (line is ['0', 'x', .. var digits, ':']
                && long.TryParse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out long session))
            {
                await server.ExpireSessionAsync(session, cancellationToken);
            }
        }
    }
}
