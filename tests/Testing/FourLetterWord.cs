using System.Net.Sockets;
using System.Text;

namespace Coordination.Testing;

public static class FourLetterWord
{
    /// <summary>Sends a command to a port of 127.0.0.1, and returns everything received until the server closes the connection.</summary>
    public static Task<string> SendCommandAsync(int port, string word, CancellationToken cancellationToken = default) =>
        SendCommandAsync("127.0.0.1", port, word, cancellationToken);

    /// <summary>Sends a command, and returns everything received until the server closes the connection.</summary>
    public static async Task<string> SendCommandAsync(string host, int port, string word, CancellationToken cancellationToken = default)
    {
        using var client = new TcpClient();
        await client.ConnectAsync(host, port, cancellationToken);
        NetworkStream stream = client.GetStream();
        await stream.WriteAsync(Encoding.ASCII.GetBytes(word), cancellationToken);
        using var reader = new StreamReader(stream, Encoding.ASCII);
        return await reader.ReadToEndAsync(cancellationToken);
    }
}
