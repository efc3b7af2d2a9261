using System.Net;
using System.Net.Sockets;
using Coordination.Proof.Worker.Contenders;

namespace Coordination.Compatibility.Tests.MixedClients;

/// <summary>
/// Accepts connections to <see cref="ExclusionChecker"/> from contenders in other processes. A contender is removed when its connection closes.
/// </summary>
internal sealed class CheckerListener : IAsyncDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _stopping = new();
    private readonly ExclusionChecker _checker;
    private readonly List<Task> _contenders = [];
    private readonly Task _accepting;
    private int _numbers;

    public CheckerListener(ExclusionChecker checker)
    {
        _checker = checker;
        _listener.Start();
        Port = ((IPEndPoint)_listener.LocalEndpoint).Port;
        _accepting = AcceptAsync();
    }

    public int Port { get; }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _accepting;
        await Task.WhenAll(_contenders);
        _listener.Dispose();
        _stopping.Dispose();
    }

    private async Task AcceptAsync()
    {
        try
        {
            while (true)
                _contenders.Add(ServeAsync(await _listener.AcceptTcpClientAsync(_stopping.Token), ++_numbers));
        }
        catch (OperationCanceledException)
        {
            // The listener was disposed.
        }
    }

    private async Task ServeAsync(TcpClient connection, int number)
    {
        using TcpClient closing = connection;
        connection.NoDelay = true;
        using var reader = new StreamReader(connection.GetStream());
        await using var writer = new StreamWriter(connection.GetStream()) { AutoFlush = true };
        ContenderId? contender = null;
        try
        {
            string[] introduction = (await reader.ReadLineAsync(_stopping.Token) ?? "? ?").Split(' ');
            contender = new(introduction[0], introduction[1], number);
            _checker.Join(contender);
            while (await reader.ReadLineAsync(_stopping.Token) is { } line)
            {
                if (line == "leave")
                    _checker.Leave(contender);
                else if (line == "downgrade")
                    _checker.Downgrade(contender);
                else
                    _checker.Enter(contender, exclusive: line == "enter exclusive", static () => true);
                await writer.WriteLineAsync("ok");
            }
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // The contender's process was killed, or the listener was disposed.
        }
        finally
        {
            if (contender is not null)
                _checker.Forget(contender);
        }
    }
}
