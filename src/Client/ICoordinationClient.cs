using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>
/// A client for a Coordination or Apache ZooKeeper ensemble. Use one instance per application. It owns one session and one connection,
/// which can carry thousands of concurrent requests.
/// </summary>
/// <remarks>
/// <para>All members are thread-safe and do not block. While the client is disconnected, calls wait up to the operation timeout.</para>
/// <para>When the connection is lost, the client resends in-flight reads. It resends a write that has an expected version if it can
/// prove that neither the first attempt nor a later write was applied. Other in-flight writes, and a resent write that the server rejects,
/// fail with <see cref="OutcomeUnknownException"/>. A write takes effect at most once. A session that is presumed lost is never resumed.</para>
/// <para>A decorator should also forward the members that have a default implementation. The defaults are correct but slower.</para>
/// </remarks>
public interface ICoordinationClient : IAsyncDisposable, IDisposable
{
    /// <summary>Gets the current session.</summary>
    SessionInfo Session { get; }

    /// <summary>
    /// Gets a stream that emits the current session state on subscription and then every change. It completes when the client is disposed.
    /// </summary>
    IObservable<SessionChange> SessionChanges { get; }

    /// <summary>Gets how long a call waits for a connection. See <see cref="CoordinationOptions.OperationTimeout"/>.</summary>
    TimeSpan OperationTimeout { get; }

    /// <summary>Gets the size of the largest response that the client accepts. See <see cref="CoordinationOptions.MaxReplySize"/>.</summary>
    int MaxReplySize { get; }

    /// <summary>Gets the size of the largest request that the client sends. See <see cref="CoordinationOptions.MaxRequestSize"/>.</summary>
    int MaxRequestSize { get; }

    /// <summary>Gets the results of the latest connection attempts, or <see langword="null"/> while the client is connected.</summary>
    string? ConnectionProblem { get; }

    /// <summary>Gets access to <see cref="CoordinationOptions.SharedServicesPath"/>, or <see langword="null"/> if it is not set.</summary>
    SharedServices? SharedServices { get; }

    /// <summary>Waits until the client is connected.</summary>
    /// <param name="cancellationToken">A token that cancels the wait.</param>
    /// <returns>The connected session.</returns>
    /// <exception cref="ConnectionUnavailableException">No connection was established within the connect timeout.</exception>
    ValueTask<SessionInfo> ConnectAsync(CancellationToken cancellationToken = default);

    /// <summary>Creates a znode.</summary>
    /// <param name="path">The path of the znode. For sequential kinds, the server appends a ten-digit sequence number.</param>
    /// <param name="data">The data to store.</param>
    /// <param name="options">The create options, or <see langword="null"/> for a persistent znode with the client's default ACL.</param>
    /// <param name="cancellationToken">
    /// A token that cancels the call. An unsent request is discarded. A request that was already sent can still take effect.
    /// </param>
    /// <returns>The created znode. Its path includes any sequence number or prefix that was added.</returns>
    /// <exception cref="ZnodeExistsException">The znode already exists.</exception>
    /// <exception cref="ZnodeNotFoundException">The parent does not exist. See <see cref="CreateOptions.CreateParents"/>.</exception>
    /// <exception cref="OutcomeUnknownException">
    /// The connection was lost while the request was in flight. The write may have been applied.
    /// </exception>
    /// <exception cref="ServerTooOldException">The server is older than ZooKeeper 3.5.</exception>
    ValueTask<Znode> CreateAsync(ZnodePath path, ReadOnlyMemory<byte> data = default, CreateOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Reads the data and metadata of a znode.</summary>
    /// <param name="path">The path of the znode.</param>
    /// <param name="cancellationToken">A token that cancels the wait for the result.</param>
    /// <returns>The znode, or <see langword="null"/> if it does not exist.</returns>
    ValueTask<Znode?> TryGetAsync(ZnodePath path, CancellationToken cancellationToken = default);

    /// <summary>Reads the metadata of a znode.</summary>
    /// <param name="path">The path of the znode.</param>
    /// <param name="cancellationToken">A token that cancels the wait for the result.</param>
    /// <returns>The metadata, or <see langword="null"/> if the znode does not exist.</returns>
    ValueTask<ZnodeStat?> ExistsAsync(ZnodePath path, CancellationToken cancellationToken = default);

    /// <summary>Lists the children of a znode.</summary>
    /// <param name="path">The path of the znode.</param>
    /// <param name="cancellationToken">A token that cancels the wait for the result.</param>
    /// <returns>The names of the children and the metadata of the parent.</returns>
    /// <exception cref="ZnodeNotFoundException">The znode does not exist.</exception>
    ValueTask<ZnodeChildren> GetChildrenAsync(ZnodePath path, CancellationToken cancellationToken = default);

    /// <summary>Reads several znodes atomically, in one round trip.</summary>
    /// <remarks>With a server older than ZooKeeper 3.6, the client reads each znode separately, so the read is not atomic.</remarks>
    /// <param name="paths">The paths of the znodes.</param>
    /// <param name="cancellationToken">A token that cancels the wait for the result.</param>
    /// <returns>One element per path, in the same order. An element is <see langword="null"/> if its znode does not exist.</returns>
    ValueTask<IReadOnlyList<Znode?>> GetManyAsync(IReadOnlyList<ZnodePath> paths, CancellationToken cancellationToken = default);

    /// <summary>Counts all descendants of a znode. Requires ZooKeeper 3.6 or later.</summary>
    /// <param name="path">The path of the znode.</param>
    /// <param name="cancellationToken">A token that cancels the wait for the result.</param>
    /// <returns>The number of descendants, excluding the znode itself.</returns>
    /// <exception cref="ZnodeNotFoundException">The znode does not exist.</exception>
    /// <exception cref="ServerTooOldException">The server is older than ZooKeeper 3.6.</exception>
    ValueTask<int> CountDescendantsAsync(ZnodePath path, CancellationToken cancellationToken = default);

    /// <summary>Lists the ephemeral znodes that this client's session owns. Requires ZooKeeper 3.6 or later.</summary>
    /// <param name="root">
    /// The root of the subtree to search, inclusive, or <see langword="null"/> to search everything under the chroot.
    /// </param>
    /// <param name="cancellationToken">A token that cancels the wait for the result.</param>
    /// <returns>The paths, sorted.</returns>
    /// <exception cref="ServerTooOldException">The server is older than ZooKeeper 3.6.</exception>
    ValueTask<IReadOnlyList<ZnodePath>> GetEphemeralsAsync(ZnodePath? root = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Gets the identities that the server associates with this client: its address and every authenticated identity. Requires ZooKeeper
    /// 3.7 or later.
    /// </summary>
    /// <param name="cancellationToken">A token that cancels the wait for the result.</param>
    /// <returns>The identities that the server checks against ACLs.</returns>
    /// <exception cref="ServerTooOldException">The server is older than ZooKeeper 3.7.</exception>
    ValueTask<IReadOnlyList<ClientInfo>> WhoAmIAsync(CancellationToken cancellationToken = default);

    /// <summary>Replaces the data of a znode.</summary>
    /// <param name="path">The path of the znode.</param>
    /// <param name="data">The new data.</param>
    /// <param name="expectedVersion">The version that the znode must have, or <see langword="null"/> to accept any version.</param>
    /// <param name="cancellationToken">A token that cancels the wait for the result.</param>
    /// <returns>The updated metadata of the znode.</returns>
    /// <exception cref="ZnodeNotFoundException">The znode does not exist.</exception>
    /// <exception cref="VersionMismatchException">The znode's version does not match the expected version.</exception>
    /// <exception cref="OutcomeUnknownException">
    /// The connection was lost while the request was in flight. The write may have been applied, even if you passed an expected version.
    /// </exception>
    ValueTask<ZnodeStat> SetAsync(ZnodePath path, ReadOnlyMemory<byte> data, int? expectedVersion = null, CancellationToken cancellationToken = default);

    /// <summary>Replaces the data of a znode if it has the expected version.</summary>
    /// <param name="path">The path of the znode.</param>
    /// <param name="data">The new data.</param>
    /// <param name="expectedVersion">The version that the znode must have.</param>
    /// <param name="cancellationToken">A token that cancels the wait for the result.</param>
    /// <returns>The updated metadata of the znode, or <see langword="null"/> if the version did not match.</returns>
    /// <exception cref="ZnodeNotFoundException">The znode does not exist.</exception>
    /// <exception cref="OutcomeUnknownException">
    /// The connection was lost while the request was in flight. The write may have been applied.
    /// </exception>
    ValueTask<ZnodeStat?> TrySetAsync(ZnodePath path, ReadOnlyMemory<byte> data, int expectedVersion, CancellationToken cancellationToken = default);

    /// <summary>Deletes a znode.</summary>
    /// <param name="path">The path of the znode.</param>
    /// <param name="expectedVersion">The version that the znode must have, or <see langword="null"/> to accept any version.</param>
    /// <param name="options">The delete options, or <see langword="null"/> for a delete that is not guaranteed.</param>
    /// <param name="cancellationToken">A token that cancels the wait for the result.</param>
    /// <returns><see langword="true"/> if the znode was deleted; <see langword="false"/> if it did not exist.</returns>
    /// <exception cref="VersionMismatchException">The znode's version does not match the expected version.</exception>
    /// <exception cref="ZnodeNotEmptyException">The znode has children.</exception>
    /// <exception cref="OutcomeUnknownException">
    /// The connection was lost while the request was in flight. The delete may have been applied, even if you passed an expected version.
    /// For a guaranteed delete, the client abandoned the delete because the servers' data was replaced.
    /// </exception>
    ValueTask<bool> DeleteAsync(ZnodePath path, int? expectedVersion = null, DeleteOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Reads the ACL of a znode.</summary>
    /// <param name="path">The path of the znode.</param>
    /// <param name="cancellationToken">A token that cancels the wait for the result.</param>
    /// <returns>The ACL and the metadata of the znode.</returns>
    ValueTask<ZnodeAcl> GetAclAsync(ZnodePath path, CancellationToken cancellationToken = default);

    /// <summary>Replaces the ACL of a znode.</summary>
    /// <param name="path">The path of the znode.</param>
    /// <param name="acl">The new ACL.</param>
    /// <param name="expectedVersion">The version that the ACL must have, or <see langword="null"/> to accept any version.</param>
    /// <param name="cancellationToken">A token that cancels the wait for the result.</param>
    /// <returns>The updated metadata of the znode.</returns>
    /// <exception cref="ZnodeNotFoundException">The znode does not exist.</exception>
    /// <exception cref="VersionMismatchException">The ACL version does not match the expected version.</exception>
    /// <exception cref="OutcomeUnknownException">
    /// The connection was lost while the request was in flight. The write may have been applied, even if you passed an expected version.
    /// </exception>
    ValueTask<ZnodeStat> SetAclAsync(ZnodePath path, IReadOnlyList<Acl> acl, int? expectedVersion = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Waits until the connected server has applied everything that the leader had committed when the request reached it.
    /// </summary>
    /// <remarks>To read the latest value, prefer <c>TryGetLinearizableAsync</c>, which also guarantees that on Apache ZooKeeper.</remarks>
    /// <param name="path">Any valid path. It does not affect the result.</param>
    /// <param name="cancellationToken">A token that cancels the wait for the result.</param>
    /// <returns>A task that completes when the server has caught up.</returns>
    ValueTask SyncAsync(ZnodePath path, CancellationToken cancellationToken = default);

    /// <summary>Adds credentials to this client. The client sends them again on every new connection, before any other request.</summary>
    /// <param name="credential">The credentials to add.</param>
    /// <param name="cancellationToken">A token that cancels the wait for the result.</param>
    /// <returns>A task that completes when a server has accepted the credentials.</returns>
    /// <exception cref="AuthenticationFailedException">The server rejected the credentials. The client is closed.</exception>
    /// <exception cref="ConnectionUnavailableException">
    /// No server accepted the credentials within the operation timeout. The client sends them on the next connection.
    /// </exception>
    ValueTask AuthenticateAsync(CoordinationCredential credential, CancellationToken cancellationToken = default);

    /// <summary>Starts a transaction.</summary>
    /// <returns>An empty transaction.</returns>
    IZnodeTransaction BeginTransaction();

    /// <summary>
    /// Watches a znode for creation, changes and deletion. The stream emits the current state on subscription and then newer states. It can
    /// skip intermediate states, but always delivers the latest.
    /// </summary>
    /// <remarks>Prefer <c>WatchAsync</c> with <c>await foreach</c>, unless you need Rx operators.</remarks>
    /// <param name="path">The path of the znode. The znode does not have to exist.</param>
    /// <returns>
    /// A stream that continues across reconnects. It reports <see cref="Freshness.Suspended"/> when the connection is lost and
    /// <see cref="Freshness.Resynced"/> after the client reconnects.
    /// </returns>
    IObservable<ZnodeView> Observe(ZnodePath path);

    /// <summary>Watches the list of a znode's children.</summary>
    /// <remarks>Prefer <c>WatchChildrenAsync</c> with <c>await foreach</c>, unless you need Rx operators.</remarks>
    /// <param name="path">The path of the parent. The znode does not have to exist.</param>
    /// <returns>A stream that behaves like the one returned by <see cref="Observe"/>.</returns>
    IObservable<ChildrenView> ObserveChildren(ZnodePath path);

    /// <summary>
    /// Watches a subtree. The stream first emits every existing znode, and then each change with the state before and after it.
    /// </summary>
    /// <remarks>Prefer <c>WatchTreeAsync</c> with <c>await foreach</c>, unless you need Rx operators.</remarks>
    /// <param name="root">The root of the subtree. The znode does not have to exist.</param>
    /// <param name="options">The depth and buffer size, or <see langword="null"/> to use the defaults.</param>
    /// <returns>
    /// A stream that continues across reconnects and reports them as <see cref="TreeChangeKind.Suspended"/> and
    /// <see cref="TreeChangeKind.Resynced"/>.
    /// </returns>
    IObservable<TreeChange> ObserveTree(ZnodePath root, TreeObserveOptions? options = null);

    /// <summary>Watches a znode like <see cref="Observe"/>, for use with <c>await foreach</c>.</summary>
    /// <param name="path">The path of the znode.</param>
    /// <param name="cancellationToken">A token that ends the stream.</param>
    /// <returns>An asynchronous stream of the changes.</returns>
    IAsyncEnumerable<ZnodeView> WatchAsync(ZnodePath path, CancellationToken cancellationToken = default);

    /// <summary>Watches the list of a znode's children like <see cref="ObserveChildren"/>, for use with <c>await foreach</c>.</summary>
    /// <param name="path">The path of the parent znode.</param>
    /// <param name="cancellationToken">A token that ends the stream.</param>
    /// <returns>An asynchronous stream of the changes.</returns>
    IAsyncEnumerable<ChildrenView> WatchChildrenAsync(ZnodePath path, CancellationToken cancellationToken = default);

    /// <summary>Watches a subtree like <see cref="ObserveTree"/>, for use with <c>await foreach</c>.</summary>
    /// <param name="root">The root of the subtree.</param>
    /// <param name="options">The depth and buffer size, or <see langword="null"/> to use the defaults.</param>
    /// <param name="cancellationToken">A token that ends the stream.</param>
    /// <returns>An asynchronous stream of the changes.</returns>
    IAsyncEnumerable<TreeChange> WatchTreeAsync(ZnodePath root, TreeObserveOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Reads the ensemble configuration from <c>/zookeeper/config</c>, regardless of the chroot.</summary>
    /// <param name="cancellationToken">A token that cancels the wait for the result.</param>
    /// <returns>The active configuration of the connected server, or <see langword="null"/> if it is a standalone server.</returns>
    ValueTask<QuorumConfiguration?> GetConfigAsync(CancellationToken cancellationToken = default);

    /// <summary>Asks every server for its status, in parallel. The method also works without a quorum.</summary>
    /// <remarks>
    /// The client sends the four-letter command <c>srvr</c>, with its TLS settings, to the servers of the connection string. Without TLS,
    /// it also asks the members whose client addresses are in the ensemble configuration.
    /// </remarks>
    /// <param name="options">The timeout and the level of detail, or <see langword="null"/> to use the defaults.</param>
    /// <param name="cancellationToken">A token that cancels the requests.</param>
    /// <returns>The status of each server, or the reason why it did not answer.</returns>
    ValueTask<EnsembleStatus> GetEnsembleStatusAsync(EnsembleStatusOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Changes the members of the ensemble.</summary>
    /// <remarks>
    /// Requires <c>reconfigEnabled</c> on the servers and write permission on <c>/zookeeper/config</c>, which initially only the superuser
    /// has. Servers that become voters must already be running and following the leader.
    /// </remarks>
    /// <param name="change">The membership change.</param>
    /// <param name="cancellationToken">
    /// A token that cancels the call. An unsent request is discarded. A request that was already sent can still take effect.
    /// </param>
    /// <returns>The new configuration.</returns>
    /// <exception cref="VersionMismatchException">The configuration version does not match the expected version.</exception>
    /// <exception cref="AccessDeniedException">The client does not have permission to change the configuration.</exception>
    /// <exception cref="CoordinationException">
    /// The server rejected the change with <see cref="ErrorCode.ReconfigDisabled"/>, <see cref="ErrorCode.ReconfigInProgress"/>,
    /// <see cref="ErrorCode.NewConfigNoQuorum"/>, <see cref="ErrorCode.BadArguments"/> or, for a standalone server,
    /// <see cref="ErrorCode.Unimplemented"/>.
    /// </exception>
    ValueTask<QuorumConfiguration> ReconfigureAsync(Reconfiguration change, CancellationToken cancellationToken = default);

    /// <summary>
    /// Watches the ensemble configuration. The stream emits the current configuration on subscription and then newer ones. It can skip
    /// intermediate configurations, but always delivers the latest.
    /// </summary>
    /// <returns>A stream that continues across reconnects. It emits nothing while the client is connected to a standalone server.</returns>
    IObservable<QuorumConfiguration> ObserveConfig();

    /// <summary>Watches the ensemble configuration like <see cref="ObserveConfig"/>, for use with <c>await foreach</c>.</summary>
    /// <param name="cancellationToken">A token that ends the stream.</param>
    /// <returns>An asynchronous stream of the changes.</returns>
    IAsyncEnumerable<QuorumConfiguration> WatchConfigAsync(CancellationToken cancellationToken = default);

    /// <summary>Waits until a znode is deleted. The wait continues across reconnects and leaves no watch on the server.</summary>
    /// <remarks>
    /// The method waits for the first znode that it finds at the path. A new znode may exist at the same path when it returns.
    /// </remarks>
    /// <param name="path">The path of the znode.</param>
    /// <param name="cancellationToken">A token that cancels the wait and removes the watch.</param>
    /// <returns>A task that completes when the znode is deleted or is found not to exist.</returns>
    /// <exception cref="SessionLostException">The session ended during the wait, so the caller's ephemeral znodes are lost.</exception>
    ValueTask WaitUntilDeletedAsync(ZnodePath path, CancellationToken cancellationToken = default);

    /// <summary>
    /// Waits like <see cref="WaitUntilDeletedAsync"/>, and returns the znode's siblings if the delete event includes them.
    /// </summary>
    /// <remarks>
    /// This saves a lock waiter one round trip. Only a Coordination server includes the siblings, and only if the delete is not part of a
    /// transaction, there are at most 64 siblings, this session owns one of them, and the client has permission to read the parent.
    /// </remarks>
    /// <param name="path">The path of the znode.</param>
    /// <param name="cancellationToken">A token that cancels the wait and removes the watch.</param>
    /// <returns>The parent's children directly after the delete, or <see langword="null"/> if the caller has to list them.</returns>
    /// <exception cref="SessionLostException">The session ended during the wait, so the caller's ephemeral znodes are lost.</exception>
    ValueTask<ZnodeChildren?> WaitUntilDeletedWithSiblingsAsync(ZnodePath path, CancellationToken cancellationToken = default);

    /// <summary>Starts recording which znodes in some subtrees change.</summary>
    /// <param name="roots">The roots of the subtrees. They do not have to exist.</param>
    /// <param name="onChange">A callback that runs on the thread pool when the tracker has a new result.</param>
    /// <param name="cancellationToken">A token that cancels the start.</param>
    /// <returns>The tracker, or <see langword="null"/> if the server has no recursive watches (ZooKeeper before 3.6).</returns>
    ValueTask<IZnodeChangeTracker?> TryTrackChangesAsync(
        IEnumerable<ZnodePath> roots, Action onChange, CancellationToken cancellationToken = default);

    /// <summary>
    /// Declares that the caller depends on the session staying alive. While at least one such hold is active, the client sends heartbeats
    /// that only a quorum can confirm. If the confirmations stop, <see cref="SessionInfo.SafeFor"/> runs down and
    /// <see cref="SessionInfo.Lost"/> is canceled before the servers can expire the session.
    /// </summary>
    /// <returns>An object that ends the hold when it is disposed.</returns>
    IDisposable HoldSession();

    /// <summary>
    /// Declares that the caller is queued with an ephemeral znode, as a lock waiter is, and will depend on the session later.
    /// </summary>
    /// <remarks><see cref="CoordinationClient.DetachAsync"/> is refused during the wait.</remarks>
    /// <returns>The reservation. Dispose it when the wait ends.</returns>
    ISessionReservation ReserveSession();
}
