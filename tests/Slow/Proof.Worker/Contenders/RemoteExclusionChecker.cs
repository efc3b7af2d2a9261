using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace Coordination.Proof.Worker.Contenders;

/// <summary>
/// A connection to the mutual exclusion checker in the test process. As in the Java and Python workloads, each contender opens one.
/// </summary>
internal sealed class RemoteExclusionChecker(int port) : IExclusionChecker
{
    private readonly ConcurrentDictionary<ContenderId, Line> _lines = new();

    public async Task JoinAsync(ContenderId contender)
    {
        var line = new Line();
        await line.Connection.ConnectAsync(IPAddress.Loopback, port);
        line.Open();
        _lines[contender] = line;
        await line.Writer.WriteLineAsync($"{contender.Process} {contender.Section}");
    }

    public Task EnterAsync(ContenderId contender, bool exclusive, Func<bool> claimsOwnership) =>
        SendRequestAsync(contender, exclusive ? "enter exclusive" : "enter shared");

    public Task DowngradeAsync(ContenderId contender) => SendRequestAsync(contender, "downgrade");

    public Task LeaveAsync(ContenderId contender) => SendRequestAsync(contender, "leave");

    public void Forget(ContenderId contender)
    {
        if (_lines.TryRemove(contender, out Line? line))
            line.Connection.Dispose();
    }

    private async Task SendRequestAsync(ContenderId contender, string question)
    {
        Line line = _lines[contender];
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
