using System.Net;
using System.Net.Sockets;

namespace Coordination.Proof.Worker.Recording;

/// <summary>
/// Reports events to the recorder in the test process. An event written to the socket arrives even if this process is then killed.
/// <see cref="EnterAsync"/> waits for an acknowledgement, so a critical section is always recorded before its work begins.
/// </summary>
internal sealed class EventReporter : IDisposable
{
    private readonly TcpClient _connection = new() { NoDelay = true };
    private readonly SemaphoreSlim _gate = new(1, 1);
    private readonly StreamReader _reader;
    private readonly StreamWriter _writer;

    private EventReporter(int port)
    {
        _connection.Connect(IPAddress.Loopback, port);
        _reader = new StreamReader(_connection.GetStream());
        _writer = new StreamWriter(_connection.GetStream()) { AutoFlush = false };
    }

    public static async Task<EventReporter> ConnectAsync(int port)
    {
        var reporter = new EventReporter(port);
        await reporter.ReportAsync(new WorkerEvent { Kind = WorkerEventKind.Hello, At = BootClock.Now });
        return reporter;
    }

    public Task EnterAsync(WorkerEvent report) => SendAsync(report, acknowledged: true);

    public Task ReportAsync(WorkerEvent report) => SendAsync(report, acknowledged: false);

    public void Dispose()
    {
        _connection.Dispose();
        _reader.Dispose();
        _gate.Dispose();
    }

    private async Task SendAsync(WorkerEvent report, bool acknowledged)
    {
        string line = (report with { Process = Environment.ProcessId }).ToLine();
        await _gate.WaitAsync();
        try
        {
            await _writer.WriteLineAsync(line);
            await _writer.FlushAsync();
            if (acknowledged && await _reader.ReadLineAsync() is null)
                throw new IOException("The recorder closed the connection.");
        }
        finally
        {
            _gate.Release();
        }
    }
}
