using System.Net.Security;
using System.Net.Sockets;
using Coordination.Bench.Native;

namespace Coordination.Bench.Stubs;

/// <summary>A connection of the stub server that adds only decryption and encryption.</summary>
internal sealed class TlsStubLink : ReceivingLink
{
    private readonly SslStream _stream;

    public TlsStubLink(Socket socket, SslServerAuthenticationOptions options)
    {
        socket.NoDelay = true;
        _stream = new SslStream(new DirectStream(socket, ownsSocket: true));
        _stream.AuthenticateAsServer(options);
    }

    protected override int? Read(Span<byte> buffer)
    {
        try
        {
            return _stream.Read(buffer);
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            return 0;
        }
    }

    protected override void Transmit(ReadOnlySpan<byte> bytes) => _stream.Write(bytes);

    public override void Dispose()
    {
        _stream.Dispose();
        base.Dispose();
    }
}
