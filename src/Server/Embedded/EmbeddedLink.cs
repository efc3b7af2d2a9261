using System.Net;
using Coordination.Server.Embedded;

namespace Coordination.Server;

/// <summary>
/// A separate network path to in-process servers, on which you can inject faults. Use it to test what happens to a lock or a write when the
/// network fails. Faults affect only clients that connect with this link's <see cref="ConnectionString"/>.
/// </summary>
/// <remarks>
/// <para>Tests do not need to sleep. Each fault is in effect when the call returns, and the client reports its consequences, for example
/// through <c>HandleLostToken</c> or <c>SessionChanges</c>.</para>
/// <para>A client uses its own clock, which you cannot control, to decide when its session is lost. On a blocked link this takes slightly
/// less than the session timeout, so use a short timeout such as 2 s. To expire a session immediately, call
/// <see cref="EmbeddedServer.ExpireSessionAsync"/>.</para>
/// </remarks>
public sealed class EmbeddedLink : IAsyncDisposable
{
    private readonly LinkFaults _faults = new();
    private readonly LinkPort[] _ports;

    internal EmbeddedLink(IEnumerable<string> targets)
    {
        _ports = [.. targets.Select(target => new LinkPort(IPEndPoint.Parse(target), _faults))];
        ConnectionString = string.Join(',', _ports.Select(static port => Invariant($"127.0.0.1:{port.Port}")));
    }

    /// <summary>The connection string for clients that use this link. It contains one address per server.</summary>
    public string ConnectionString { get; }

    /// <summary>Breaks all connections, like a brief network failure. Clients can reconnect immediately and keep their sessions.</summary>
    /// <returns>A task that completes when the connections are broken. Data in flight is lost.</returns>
    public async ValueTask CutAsync() => await Task.WhenAll(_ports.Select(static port => port.CutAsync())).ConfigureAwait(false);

    /// <summary>
    /// Blocks traffic in both directions until <see cref="Restore"/> is called, like an unplugged cable. Connections stay open and neither
    /// side is notified. Data sent in the meantime arrives late, unless the server has expired the session by then.
    /// </summary>
    public void Block() => _faults.Block();

    /// <summary>
    /// Breaks all connections and refuses new ones until <see cref="Restore"/> is called, as if the server were not running.
    /// </summary>
    /// <returns>A task that completes when all connections are closed and new ones are refused.</returns>
    public async ValueTask RefuseAsync() => await Task.WhenAll(_ports.Select(static port => port.RefuseAsync())).ConfigureAwait(false);

    /// <summary>
    /// Ends the effect of <see cref="Block"/> and <see cref="RefuseAsync"/>. Call it before you dispose clients so that they can close
    /// their sessions.
    /// </summary>
    /// <remarks>
    /// On Windows and macOS, a link releases its port while it refuses connections. This method throws if another program has taken the
    /// port since.
    /// </remarks>
    public void Restore()
    {
        foreach (LinkPort port in _ports)
            port.Listen();
        _faults.Restore();
    }

    /// <summary>
    /// Drops the response to the next successful write. The server applies the write, but the client sees the connection break instead of a
    /// response. Reads, heartbeats and failed writes do not trigger the fault. It does not work on TLS connections.
    /// </summary>
    /// <param name="cancellationToken">Cancels the wait. The response is still dropped.</param>
    /// <returns>
    /// A task that completes when the response has been dropped. The fault is armed when this method returns, so keep the task, send the
    /// write, and then await the task. A second call before the drop waits for the same response.
    /// </returns>
    public Task LoseNextReplyAsync(CancellationToken cancellationToken = default) => _faults.LoseNextReply().WaitAsync(cancellationToken);

    /// <summary>Breaks all connections and releases the link's addresses.</summary>
    /// <returns>A task that completes when all resources are released.</returns>
    public async ValueTask DisposeAsync()
    {
        await RefuseAsync().ConfigureAwait(false);
        foreach (LinkPort port in _ports)
            port.Dispose();
    }
}
