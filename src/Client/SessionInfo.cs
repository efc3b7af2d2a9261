using System.Net;

namespace Coordination.Client;

/// <summary>
/// Describes one session. Each new session gets a new instance, so <see cref="Id"/> and <see cref="Lost"/> always refer to the same
/// session.
/// </summary>
/// <param name="id">The session ID, or 0 before the first connection.</param>
/// <param name="timeout">The negotiated session timeout.</param>
/// <param name="server">The current or most recent server.</param>
/// <param name="lost">See <see cref="Lost"/>.</param>
/// <param name="safeFor">A function that computes <see cref="SafeFor"/>.</param>
public sealed class SessionInfo(long id, TimeSpan timeout, EndPoint? server, CancellationToken lost, Func<TimeSpan>? safeFor = null)
{
    private readonly LostSignal? _signal;

    internal SessionInfo(long id, TimeSpan timeout, EndPoint? server, LostSignal signal, Func<TimeSpan> safeFor)
        : this(id, timeout, server, signal.Token, safeFor) => _signal = signal;

    /// <summary>Gets the session ID that the server assigned, or 0 before the first connection.</summary>
    public long Id { get; } = id;

    /// <summary>Gets the negotiated session timeout. If different servers negotiated different timeouts, this is the shortest.</summary>
    public TimeSpan Timeout { get; } = timeout;

    /// <summary>Gets the server that the client is connected to, or was last connected to.</summary>
    public EndPoint? Server { get; } = server;

    /// <summary>
    /// Gets a token that is canceled when the session has ended or is presumed to have ended. It is canceled before any server can expire
    /// the session and delete its ephemeral znodes.
    /// </summary>
    public CancellationToken Lost { get; } = lost;

    /// <summary>
    /// Gets a value indicating whether the servers have lost data that this client saw before this session, because their data was erased
    /// or restored from a backup.
    /// </summary>
    /// <remarks>
    /// Znodes may be missing or outdated. After a restore with the <c>restore</c> command, fencing tokens keep increasing. In every other
    /// case they restart below values that were already issued, so a resource that checks them rejects new owners until you reset its
    /// stored token. <see cref="ICoordinationClient.SessionChanges"/> reports the reset as a separate change after the
    /// <see cref="SessionState.Connected"/> change, and before any call completes in the new session.
    /// </remarks>
    public bool HistoryWasReset { get; init; }

    /// <summary>Gets how much longer the session is guaranteed to be alive, or zero if it is lost.</summary>
    /// <remarks>
    /// The deadline is the send time of the most recent request that a quorum confirmed, plus the negotiated timeout, minus the safety
    /// margin. It is kept current only while <see cref="ICoordinationClient.HoldSession"/> is in effect. The value can be too high
    /// after a hypervisor has paused the machine and its clock.
    /// </remarks>
    public TimeSpan SafeFor => Lost.IsCancellationRequested ? TimeSpan.Zero : safeFor?.Invoke() ?? TimeSpan.Zero;

    /// <summary>The server's host as written in the connection string, or null if it is not known.</summary>
    internal string? Host { get; init; }

    /// <summary>
    /// The client's chroot, or an empty string. It is stored on the session so that it is available through client decorators.
    /// </summary>
    internal string Chroot { get; init; } = "";

    /// <summary>Stored on the session, so that the client and its views share it.</summary>
    internal SharedServices? SharedServices { get; set; }

    /// <summary>A client of this session that has no chroot.</summary>
    internal CoordinationClient? RootView { get; set; }

    internal SessionInfo WithHistoryReset() => new(Id, Timeout, Server, _signal!, safeFor!)
    {
        Host = Host,
        Chroot = Chroot,
        SharedServices = SharedServices,
        RootView = RootView,
        HistoryWasReset = true,
    };

    /// <summary>
    /// Cancels a token source when the session is lost. Unlike a callback on <see cref="Lost"/>, the cancellation waits for no other
    /// callback. Locks and leadership terms rely on this.
    /// </summary>
    /// <param name="source">The source to cancel. Its own callbacks run on another thread, even if the thread pool is starved.</param>
    /// <returns>A registration. Dispose it to unlink the source from the session.</returns>
    public IDisposable CancelWhenLost(CancellationTokenSource source)
    {
        ArgumentNullException.ThrowIfNull(source);
        return _signal is not null
            ? _signal.Link(source)
            : Lost.UnsafeRegister(static source => _ = ((CancellationTokenSource)source!).CancelAsync(), source);
    }
}

/// <summary>Specifies the state of a client's session.</summary>
public enum SessionState
{
    /// <summary>No connection has been established yet.</summary>
    Connecting,

    /// <summary>The client is connected to a server.</summary>
    Connected,

    /// <summary>The connection is lost, but the session may still be alive.</summary>
    Suspended,

    /// <summary>The session has ended or is presumed to have ended. The client creates a new session.</summary>
    Lost,

    /// <summary>The client was disposed, or the server rejected its credentials.</summary>
    Closed,

    /// <summary>
    /// The client is connected to a server without a quorum and can only read. Requires <see cref="CoordinationOptions.AllowReadOnly"/>.
    /// When the connection closes, the session ends and the state changes to <see cref="Lost"/>.
    /// </summary>
    ConnectedReadOnly,
}

/// <summary>Describes a change of the session state.</summary>
/// <param name="State">The new state.</param>
/// <param name="Session">The session whose state changed.</param>
public sealed record SessionChange(SessionState State, SessionInfo Session);
