using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using Coordination.Protocol;

namespace Coordination.Client;

internal enum ConnectionStage
{
    Connecting,

    /// <summary>The TLS handshake runs on its own thread. No other thread may use the socket.</summary>
    Securing,

    /// <summary>The client is computing its first SASL token.</summary>
    AcquiringTicket,

    /// <summary>The session handshake was sent.</summary>
    Handshaking,

    Authenticating,

    /// <summary>The connection carries requests.</summary>
    Established,

    /// <summary>The request to close the session was sent.</summary>
    ClosingSession,
}

internal enum ReceiveResult
{
    /// <summary>Bytes were read; there may be more.</summary>
    Received,

    /// <summary>Bytes were read, and the socket has no more.</summary>
    ReceivedAll,

    Empty,

    /// <summary>The server closed the connection, or the network failed.</summary>
    Ended,
}

/// <summary>A non-blocking socket with framing and optional TLS. Requires the I/O lock.</summary>
internal sealed class ServerConnection : IWatchedConnection, IDisposable
{
    // The number of buffered output bytes at which the client stops writing requests. It is enough to fill a socket buffer. Further
    // requests stay in the request queue, where they can still be canceled.
    private const int OutputLimit = 256 * 1024;
    private const int InputStep = 64 * 1024;

    private readonly int _maxFrame;
    private readonly FrameBuffer _output = new(16 * 1024);
    private byte[] _input = new byte[InputStep];
    private int _inputStart;
    private int _inputEnd;
    private int _sent;

    public ServerConnection(IPEndPoint endPoint, string host, int maxFrame, TimeSpan deadline)
    {
        EndPoint = endPoint;
        Host = host;
        StageDeadline = deadline;
        _maxFrame = maxFrame;
    }

    public Socket Socket { get; private set; } = null!;

    /// <summary>The socket to wait on, or null while the TLS handshake uses it.</summary>
    public Socket? Readiness => Stage == ConnectionStage.Securing ? null : Socket;

    public IPEndPoint EndPoint { get; }

    /// <inheritdoc/>
    public string Host { get; }

    /// <summary>The TLS channel after its handshake, or null.</summary>
    public TlsChannel? Tls { get; set; }

    /// <summary>The client certificate that was read for the TLS handshake, or null.</summary>
    public ClientCertificate? Certificate { get; set; }

    /// <summary>Whether new requests wait for another connection, which is opened when those in flight have finished.</summary>
    public bool IsRetiring { get; set; }

    /// <summary>Whether the server has sent a <see cref="StopNotice"/>. New requests then wait for another connection.</summary>
    public bool IsServerStopping { get; set; }

    /// <inheritdoc/>
    public MemberHeartbeat Heartbeat { get; set; }

    /// <inheritdoc/>
    public long Progress { get; private set; }

    public bool IsClosed { get; private set; }

    public ConnectionStage Stage { get; private set; }

    /// <summary>When the stage times out. It does not apply to <see cref="ConnectionStage.Established"/>.</summary>
    public TimeSpan StageDeadline { get; private set; }

    public string Failure { get; private set; } = "";

    public FrameBuffer Output => _output;

    public bool HasSpace => _output.Length < OutputLimit;

    /// <summary>Whether to wait for the socket to become writable.</summary>
    public bool WantsWrite => Stage == ConnectionStage.Connecting || HasOutput;

    /// <summary>Whether input may be buffered although the socket is not readable.</summary>
    public bool MayHoldInput => Tls is { HoldsInput: true };

    private bool HasOutput => _sent < _output.Length || Tls is { HasOutput: true };

    /// <summary>Starts the TCP connection. Returns false if it fails immediately.</summary>
    public bool BeginConnect()
    {
        try
        {
            // Creating the socket can fail, if the process is out of file descriptors or the system lacks the address family.
            Socket = new(EndPoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { Blocking = false, NoDelay = true };
            if (OperatingSystem.IsWindows() && IPAddress.IsLoopback(EndPoint.Address))
                DisableSynRetransmissions(Socket);
            Socket.Connect(EndPoint);
        }
        catch (SocketException e) when (e.SocketErrorCode is SocketError.WouldBlock or SocketError.InProgress or SocketError.AlreadyInProgress)
        {
            // The connect is in progress. The socket becomes writable when it completes.
        }
        catch (SocketException e)
        {
            Failure = e.Message;
            return false;
        }

        return true;
    }

    /// <summary>Returns true if TCP is connected, false if the attempt failed, or null if it is still in progress.</summary>
    public bool? EndConnect(out SocketError error)
    {
        error = SocketError.Success;
        if (!Socket.Poll(0, SelectMode.SelectWrite) && !Socket.Poll(0, SelectMode.SelectError))
            return null;

        error = (SocketError)(int)Socket.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.Error)!;
        if (error == SocketError.Success)
            return true;

        Failure = new SocketException((int)error).Message;
        return false;
    }

    public void Enter(ConnectionStage stage, TimeSpan deadline) => (Stage, StageDeadline, Progress) = (stage, deadline, Progress + 1);

    /// <summary>Ends the stage's time limit early. Closing then discards unsent bytes, so that they cannot reach the server later.</summary>
    public void TimeOut(TimeSpan now)
    {
        StageDeadline = now;
        try
        {
            Socket.LingerState = new(enable: true, seconds: 0);
        }
        catch (SocketException)
        {
            // The connection has failed already.
        }
    }

    public void Write<THead, TBody>(in THead head, in TBody body)
        where THead : IJuteRecord<THead>
        where TBody : IJuteRecord<TBody>
    {
        int mark = _output.BeginFrame();
        var writer = new JuteWriter(_output);
        head.Write(ref writer);
        body.Write(ref writer);
        writer.Flush();
        _output.EndFrame(mark);
    }

    public void WriteHandshake(in ConnectRequest request)
    {
        int mark = _output.BeginFrame();
        var writer = new JuteWriter(_output);
        request.Write(ref writer);
        writer.WriteInt32(StopNotice.OptIn);
        writer.WriteInt32(QueueEntry.OptIn);
        writer.Flush();
        _output.EndFrame(mark);
    }

    /// <summary>Sends as much as the socket accepts. Returns false if the network failed.</summary>
    public bool Flush()
    {
        while (HasOutput)
        {
            ReadOnlyMemory<byte> unsent = _output.WrittenMemory[_sent..];
            int count;
            SocketError error;
            try
            {
                count = Tls is { } tls ? tls.Send(unsent, out error) : Socket.Send(unsent.Span, SocketFlags.None, out error);
            }
            catch (Exception e) when (e is IOException or AuthenticationException)
            {
                Failure = e.Message;
                return false;
            }

            if (error == SocketError.WouldBlock)
                return true;
            if (error != SocketError.Success)
            {
                Failure = new SocketException((int)error).Message;
                return false;
            }

            _sent += count;
        }

        _output.Clear();
        _sent = 0;
        return true;
    }

    /// <summary>Reads the available input, up to the free space of the buffer.</summary>
    public ReceiveResult Receive()
    {
        EnsureInputSpace();
        Memory<byte> free = _input.AsMemory(_inputEnd);
        long ciphertext = Tls?.ReceivedBytes ?? 0;
        int count;
        SocketError error;
        try
        {
            count = Tls is { } tls ? tls.Receive(free, out error) : Socket.Receive(free.Span, SocketFlags.None, out error);
        }
        catch (Exception e) when (Tls is not null && e is IOException or AuthenticationException)
        {
            Failure = e.Message;
            return ReceiveResult.Ended;
        }

        // On a slow link, one TLS record can take longer than the heartbeat timeout.
        if (Tls?.ReceivedBytes > ciphertext)
            Progress++;
        if (error == SocketError.WouldBlock)
            return ReceiveResult.Empty;
        if (error != SocketError.Success || count == 0)
        {
            Failure = error == SocketError.Success ? "the server closed the connection" : new SocketException((int)error).Message;
            return ReceiveResult.Ended;
        }

        // A partly filled buffer means that the socket has no more input.
        _inputEnd += count;
        Progress++;
        bool isDrained = Tls?.IsDrained ?? count < free.Length;
        return isDrained ? ReceiveResult.ReceivedAll : ReceiveResult.Received;
    }

    /// <summary>Takes the body of the next complete frame, which is valid until the next <see cref="Receive"/>.</summary>
    /// <exception cref="JuteFormatException">The length is negative or exceeds the limit.</exception>
    public bool TryReadFrame(out ReadOnlySpan<byte> frame)
    {
        frame = default;
        ReadOnlySpan<byte> buffered = _input.AsSpan(_inputStart, _inputEnd - _inputStart);
        if (buffered.Length < sizeof(int))
            return false;

        int length = BinaryPrimitives.ReadInt32BigEndian(buffered);
        if (length < 0)
            throw new JuteFormatException(JuteError.NegativeLength, 0, Invariant($"The server sent a frame with a negative length ({length})."));
        if (length > _maxFrame)
            throw new JuteFormatException(JuteError.Oversized, 0, Invariant($"A {length}-byte reply exceeds MaxReplySize ({_maxFrame} bytes)."));
        if (buffered.Length - sizeof(int) < length)
            return false;

        frame = buffered.Slice(sizeof(int), length);
        _inputStart += sizeof(int) + length;
        return true;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        IsClosed = true;
        Socket?.Dispose();
        Tls?.Dispose();
        _output.Dispose();
    }

    // Windows retries a refused connection for about two seconds. Loopback loses no packets, so the first refusal is final.
    private static void DisableSynRetransmissions(Socket socket)
    {
        const int SioTcpInitialRto = unchecked((int)0x98000011);
        try
        {
            // TCP_INITIAL_RTO_PARAMETERS: an unspecified round-trip time, no SYN retransmissions, padding.
            socket.IOControl(SioTcpInitialRto, [0xFF, 0xFF, 0xFE, 0], null);
        }
        catch (SocketException)
        {
            // The option is only an optimization: without it, a refused connection takes longer to fail.
        }
    }

    // The buffer grows with the bytes that have arrived, never with a frame's announced length.
    private void EnsureInputSpace()
    {
        if (_inputStart == _inputEnd)
            _inputStart = _inputEnd = 0;
        if (_input.Length - _inputEnd >= InputStep / 4)
            return;

        int held = _inputEnd - _inputStart;
        byte[] target = held > _input.Length / 2 ? new byte[_input.Length * 2] : _input;
        _input.AsSpan(_inputStart, held).CopyTo(target);
        _input = target;
        _inputStart = 0;
        _inputEnd = held;
    }
}
