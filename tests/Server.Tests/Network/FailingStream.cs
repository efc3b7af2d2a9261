using System.Net.Sockets;

namespace Coordination.Server.Tests.Network;

/// <summary>A network stream whose asynchronous reads and writes throw <see cref="Failure"/> once it is set.</summary>
internal sealed class FailingStream(Socket socket) : NetworkStream(socket)
{
    public Exception? Failure { get; set; }

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        Failure is null ? base.ReadAsync(buffer, cancellationToken) : throw Failure;

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        Failure is null ? base.WriteAsync(buffer, cancellationToken) : throw Failure;
}
