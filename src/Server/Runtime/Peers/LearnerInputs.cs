using System.Net;
using Coordination.Server.Configuration;
using Coordination.Server.Diagnostics;
using Coordination.Server.Network;
using Coordination.Server.Network.Ensemble;

namespace Coordination.Server.Runtime.Peers;

/// <summary>Converts quorum connection events into event loop inputs.</summary>
internal sealed class LearnerInputs(Action<LoopInput> post, ServerLog log) : ILearnerEvents
{
    /// <inheritdoc/>
    public void Accepted(ClientConnection connection) => post(new LoopInput(LoopInputKind.PeerAccepted, connection));

    /// <inheritdoc/>
    public void ObserverAccepted(ClientConnection connection) => post(new LoopInput(LoopInputKind.PeerAccepted, connection, Number: 1));

    /// <inheritdoc/>
    public void Readable(ClientConnection connection) => post(new LoopInput(LoopInputKind.PeerReadable, connection));

    /// <inheritdoc/>
    public void Writable(ClientConnection connection) => post(new LoopInput(LoopInputKind.PeerWritable, connection));

    /// <inheritdoc/>
    public void LeaderReached(long attempt, ClientConnection connection) => post(new LoopInput(LoopInputKind.LeaderReached, connection, attempt));

    /// <inheritdoc/>
    public void LeaderUnreachable(long attempt, string reason) => post(new LoopInput(LoopInputKind.LeaderUnreachable, reason, attempt));

    /// <inheritdoc/>
    public void Refused(IPEndPoint remoteAddress, ConnectionLimit limit) => log.ConnectionRefused(remoteAddress, limit);

    /// <inheritdoc/>
    public void HandshakeFailed(IPEndPoint remoteAddress, string reason) => log.Handshakes.HandshakeFailed(remoteAddress, reason);

    /// <inheritdoc/>
    public void OutOfDescriptors() => log.OutOfDescriptors();

    /// <inheritdoc/>
    public void OutOfMemory(IPEndPoint remoteAddress) => log.Memory.ConnectionOutOfMemory(remoteAddress);

    /// <inheritdoc/>
    public void AcceptFailed(string reason) => log.AcceptFailed(reason);

    /// <inheritdoc/>
    public void Failed(Exception reason) => post(new LoopInput(LoopInputKind.Fault, reason));
}
