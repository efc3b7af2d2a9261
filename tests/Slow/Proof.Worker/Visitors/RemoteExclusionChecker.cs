using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace Coordination.Proof.Worker.Visitors;

/// <summary>
/// A connection to the mutual exclusion checker in the test process. Each contender has its own, as in the Java and Python clients.
/// </summary>
internal sealed class RemoteExclusionChecker(int port) : IExclusionChecker
{
    private readonly ConcurrentDictionary<Visitor, Line> _lines = new();

    public async Task JoinAsync(Visitor visitor)
    {
        var line = new Line();
        await line.Connection.ConnectAsync(IPAddress.Loopback, port);
        line.Open();
        _lines[visitor] = line;
        await line.Writer.WriteLineAsync($"{visitor.Process} {visitor.Section}");
    }

    public Task EnterAsync(Visitor visitor, bool exclusive, Func<bool> claimsOwnership) =>
        SendRequestAsync(visitor, exclusive ? "enter exclusive" : "enter shared");

    public Task DowngradeAsync(Visitor visitor) => SendRequestAsync(visitor, "downgrade");

    public Task LeaveAsync(Visitor visitor) => SendRequestAsync(visitor, "leave");

    public void Forget(Visitor visitor)
    {
        if (_lines.TryRemove(visitor, out Line? line))
            line.Connection.Dispose();
    }

    private async Task SendRequestAsync(Visitor visitor, string question)
    {
        Line line = _lines[visitor];
        await line.Writer.WriteLineAsync(question);
        if (await line.Reader.ReadLineAsync() is null)
            throw new IOException("The checker closed the connection.");
    }

    private sealed class Line
    {
        public TcpClient Connection { get; } = new() { NoDelay = true };

        public StreamReader Reader { get; private set; } = StreamReader.Null;

        public StreamWriter Writer { get; private set; } = StreamWriter.Null;

        public void Open()
        {
            Reader = new(Connection.GetStream());
            Writer = new(Connection.GetStream()) { AutoFlush = true };
        }
    }
}
