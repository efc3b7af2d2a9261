using System.Net;
using System.Net.Sockets;
using System.Text.Json;

namespace Coordination.Proof.Worker.Holders;

/// <summary>A write to the guarded resource. <paramref name="Mark"/> is the path of an ephemeral znode of the holder's session.</summary>
internal sealed record ResourceWrite(string Section, int Process, long FencingToken, string Mark);

/// <summary>A holder's connection to the guarded resource. It sends one request at a time.</summary>
internal sealed class ResourceConnection : IDisposable
{
    public const string AcceptedResponse = "accepted";

    private readonly TcpClient _connection = new() { NoDelay = true };
    private readonly SemaphoreSlim _gate = new(1, 1);
    private readonly StreamReader _reader;
    private readonly StreamWriter _writer;

    private ResourceConnection(int port)
    {
        _connection.Connect(IPAddress.Loopback, port);
        _reader = new StreamReader(_connection.GetStream());
        _writer = new StreamWriter(_connection.GetStream());
    }

    public static ResourceConnection Open(int port) => new(port);

    /// <summary>Sends a write, and returns whether the resource accepted its fencing token.</summary>
    public async Task<bool> WriteAsync(string section, long fencingToken, string mark)
    {
        await _gate.WaitAsync();
        try
        {
            await _writer.WriteLineAsync(JsonSerializer.Serialize(new ResourceWrite(section, Environment.ProcessId, fencingToken, mark)));
            await _writer.FlushAsync();
            string response = await _reader.ReadLineAsync() ?? throw new IOException("The resource closed the connection.");
            return string.Equals(response, AcceptedResponse, StringComparison.Ordinal);
        }
        finally
        {
            _gate.Release();
        }
    }

    public void Dispose()
    {
        _connection.Dispose();
        _reader.Dispose();
        _gate.Dispose();
    }
}
