using System.Net.Sockets;

namespace Coordination.Bench.Native;

/// <summary>A blocking stream that skips the empty read with which <c>SslStream</c> waits for input, so that a record costs one system call.</summary>
internal sealed class DirectStream(Socket socket, bool ownsSocket) : NetworkStream(socket, ownsSocket)
{
    public override int Read(Span<byte> buffer) => buffer.IsEmpty ? 0 : Socket.Receive(buffer);

    public override void Write(ReadOnlySpan<byte> buffer) => Socket.Send(buffer);
}
