using System.Collections.Concurrent;
using System.Net;
using System.Threading.Channels;
using Coordination.Server.Configuration;
using Coordination.Server.Network;
using Coordination.Server.Network.Ensemble;
using Coordination.Testing;

namespace Coordination.Server.Tests.Network;

/// <summary>Stands in for the event loop, and records a transport's callbacks as text.</summary>
internal sealed class RecordedEvents : ILearnerEvents
{
    private readonly Channel<string> _events = Channel.CreateUnbounded<string>();

    public ConcurrentQueue<ClientConnection> Connections { get; } = new();

    public ConcurrentQueue<IPEndPoint> OutOfMemoryAt { get; } = new();

    /// <summary>The exception that <see cref="OutOfMemory"/> throws, if any.</summary>
    public Exception? ReportFailure { get; set; }

    public Task<string> NextAsync() => _events.Reader.ReadAsync(TestContext.Current.CancellationToken).AsTask()
        .WaitAsync(Hang.Limit, TestContext.Current.CancellationToken);

    public void Accepted(ClientConnection connection) => Opened("accepted", connection);

    public void ObserverAccepted(ClientConnection connection) => Opened("observer", connection);

    public void LeaderReached(long attempt, ClientConnection connection) => Opened("leader", connection);

    public void LeaderUnreachable(long attempt, string reason) => Record($"unreachable: {reason}");

    public void Readable(ClientConnection connection) => Record("readable");

    public void Writable(ClientConnection connection) => Record("writable");

    public void Refused(IPEndPoint remoteAddress, ConnectionLimit limit) => Record("refused");

    public void HandshakeFailed(IPEndPoint remoteAddress, string reason) => Record(reason);

    public void AcceptFailed(string reason) => Record(reason);

    public void Failed(Exception reason) => Record(reason.ToString());

    public void OutOfDescriptors() => Record("no descriptors");

    public void OutOfMemory(IPEndPoint remoteAddress)
    {
        OutOfMemoryAt.Enqueue(remoteAddress);
        if (ReportFailure is not null)
            throw ReportFailure;
    }

    private void Record(string text) => _events.Writer.TryWrite(text);

    private void Opened(string kind, ClientConnection connection)
    {
        Connections.Enqueue(connection);
        Record(kind);
    }
}
