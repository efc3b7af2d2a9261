using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Coordination.Bench.Load;
using Coordination.Protocol;

namespace Coordination.Bench.Ensembles;

/// <summary>
/// A client that writes sequentially to one server, and resumes its session as soon as the server allows it. Its retry delays are very
/// short, so that the result reflects the ensemble and not the client's backoff.
/// </summary>
internal sealed class PersistentWriter : IDisposable
{
    private const int PauseAfterSuccess = 1;
    private const int PauseAfterFailure = 4;
    private const int InitialTimeout = 200;
    private const int MaxTimeout = 10_000;
    private readonly IPEndPoint _server;
    private readonly WriteRecord _record;
    private readonly Thread _thread;
    private readonly byte[] _set = RequestFrames.Frame(OpCode.SetData, new SetDataRequest("/", new byte[100], -1), 1);
    private volatile Socket? _socket;
    private volatile bool _isStopped;
    private long _session;
    private byte[] _password = new byte[16];
    private int _timeout = InitialTimeout;

    public PersistentWriter(IPEndPoint server, WriteRecord record)
    {
        _server = server;
        _record = record;
        _thread = new Thread(Write) { IsBackground = true };
        _thread.Start();
    }

    public void Dispose()
    {
        _isStopped = true;
        _socket?.Dispose();
        _thread.Join();
    }

    private void Write()
    {
        while (!_isStopped)
        {
            try
            {
                using NetworkStream stream = Connect();
                while (!_isStopped)
                {
                    long sentAt = Stopwatch.GetTimestamp();
                    stream.Write(_set);
                    if (new JuteReader(ControlConnection.ReadFrame(stream)).Read<ReplyHeader>().Error != ErrorCode.Ok)
                        break;
                    _record.Succeeded(sentAt);
                    Thread.Sleep(PauseAfterSuccess);
                }
            }
            catch (Exception error) when (error is SocketException or IOException or ObjectDisposedException)
            {
                // The server is unavailable, or the writer was disposed.
            }

            Thread.Sleep(PauseAfterFailure);
        }
    }

    // A server that is about to stop serving may accept a connection and never respond, so the timeout starts short.
    private NetworkStream Connect()
    {
        var socket = new Socket(_server.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true, ReceiveTimeout = _timeout };
        _socket = socket;
        try
        {
            socket.Connect(_server);
            var stream = new NetworkStream(socket, ownsSocket: true);
            stream.Write(RequestFrames.Handshake(30_000, _session, _password));
            ConnectResponse response = new JuteReader(ControlConnection.ReadFrame(stream)).Read<ConnectResponse>();
            bool isGranted = response.TimeoutMilliseconds > 0;
            _session = isGranted ? response.SessionId : 0;
            _password = isGranted ? response.Password! : new byte[16];
            _timeout = InitialTimeout;
            socket.ReceiveTimeout = 0;
            return isGranted ? stream : throw new IOException("The session has ended.");
        }
        catch (Exception error)
        {
            if (error.GetBaseException() is SocketException { SocketErrorCode: SocketError.WouldBlock or SocketError.TimedOut })
                _timeout = Math.Min(2 * _timeout, MaxTimeout);
            socket.Dispose();
            throw;
        }
    }
}

/// <summary>Records when the first write that was sent after a given time succeeds.</summary>
internal sealed class WriteRecord
{
    private readonly object _lock = new();
    private long _from = long.MaxValue;
    private long _answeredAt;

    public void Succeeded(long sentAt)
    {
        lock (_lock)
        {
            if (sentAt < _from || _answeredAt != 0)
                return;
            _answeredAt = Stopwatch.GetTimestamp();
            Monitor.PulseAll(_lock);
        }
    }

    /// <summary>Returns the time from a <see cref="Stopwatch"/> timestamp until a write that was sent after it succeeds.</summary>
    public TimeSpan FirstAfter(long moment)
    {
        lock (_lock)
        {
            _from = moment;
            _answeredAt = 0;
            while (_answeredAt == 0)
            {
                if (!Monitor.Wait(_lock, TimeSpan.FromSeconds(90)))
                    throw new TimeoutException("No write has succeeded for 90 s.");
            }

            return Stopwatch.GetElapsedTime(moment, _answeredAt);
        }
    }
}
