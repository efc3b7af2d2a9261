using System.ComponentModel;
using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>Specifies the lifetime of a znode and whether its name gets a sequence number.</summary>
public enum CreateKind
{
    /// <summary>The znode exists until it is deleted.</summary>
    Persistent,

    /// <summary>The znode exists until it is deleted. The server appends a ten-digit sequence number to its name.</summary>
    PersistentSequential,

    /// <summary>The znode is deleted when the session ends.</summary>
    Ephemeral,

    /// <summary>The znode is deleted when the session ends. The server appends a ten-digit sequence number to its name.</summary>
    EphemeralSequential,

    /// <summary>The server deletes the znode after its last child is deleted.</summary>
    Container,
}

/// <summary>Options for creating a znode.</summary>
public sealed record CreateOptions
{
    /// <summary>Gets the kind of znode to create. The default is <see cref="CreateKind.Persistent"/>.</summary>
    public CreateKind Kind { get; init; }

    /// <summary>
    /// Gets the time to live (TTL). The server deletes the znode when it has no children and has not been modified for this long. Requires
    /// a persistent kind and a server with extended types enabled.
    /// </summary>
    public TimeSpan? TimeToLive { get; init; }

    /// <summary>
    /// Gets the ACL, or <see langword="null"/> to use the client's default. See <see cref="CoordinationOptions.DefaultAccess"/>.
    /// </summary>
    public IReadOnlyList<Acl>? Acl { get; init; }

    /// <summary>
    /// Gets a value indicating whether missing parents are created. The parents of a persistent znode without a TTL are persistent, as with
    /// <see cref="PersistentParents"/>, unless <see cref="TemporaryParentsUnder"/> is set. The parents of any other znode are containers,
    /// in which this client refuses to store a value.
    /// The chroot in the connection string is created regardless of this option, as a persistent znode.
    /// </summary>
    public bool CreateParents { get; init; }

    /// <summary>
    /// Gets a value indicating whether missing parents are created as persistent znodes, even for an ephemeral, container or TTL znode.
    /// This implies <see cref="CreateParents"/>. Parents that already exist keep their kind.
    /// </summary>
    /// <remarks>
    /// A <see cref="CreateKind.Persistent"/> znode is created in the same transaction as its parents, unless <see cref="TimeToLive"/>,
    /// <see cref="SurviveLostReply"/> or <see cref="ListSiblings"/> is set, or the transaction would be too large.
    /// </remarks>
    public bool PersistentParents { get; init; }

    /// <summary>
    /// Gets the path under which missing parents are temporary, or <see langword="null"/> if none are. Use it for short-lived znodes whose
    /// parent is often new, such as those of a lock per order. This implies <see cref="CreateParents"/>, and is ignored with
    /// <see cref="PersistentParents"/>.
    /// </summary>
    /// <remarks>
    /// The missing parents are created as containers in the same round trip as the znode. Those under this path are deleted when they have
    /// been empty for up to about a second, or ten seconds if they were used again. This path itself, and a parent whose data or ACL was
    /// changed, stay as ordinary containers.
    /// </remarks>
    public ZnodePath? TemporaryParentsUnder { get; init; }

    /// <summary>
    /// Gets a value indicating whether this client refuses to store a value in the parents that it creates as containers, because the server
    /// would delete the value with them. Such a write throws <see cref="InvalidOperationException"/>. The default is <see langword="true"/>.
    /// Turning it off exempts only the parents under <see cref="TemporaryParentsUnder"/>, or without that option only the nearest parent.
    /// </summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool RefuseValuesInParents { get; init; } = true;

    /// <summary>
    /// Gets a value indicating whether the client finds the created znode again if the response is lost. To identify the znode, the client
    /// adds Curator's prefix <c>_c_&lt;uuid&gt;-</c> to its name. A failed or canceled create leaves no znode behind.
    /// </summary>
    public bool SurviveLostReply { get; init; }

    /// <summary>
    /// Gets a value indicating whether the client also lists the parent's children after the create, in the same round trip. The result is
    /// in <see cref="Znode.Siblings"/>. Use it to find the position of a new znode in a queue.
    /// </summary>
    public bool ListSiblings { get; init; }

    /// <summary>Whether missing parents are persistent. A value that is stored in a container is deleted with the container.</summary>
    internal bool HasPersistentParents => PersistentParents
        || (CreateParents && Kind is CreateKind.Persistent or CreateKind.PersistentSequential && TimeToLive is null && TemporaryParentsUnder is null);
}

/// <summary>Options for deleting a znode.</summary>
public sealed record DeleteOptions
{
    /// <summary>
    /// Gets a value indicating whether the delete continues in the background until the znode is known to be deleted, even if the caller
    /// cancels or the connection is lost.
    /// </summary>
    /// <remarks>
    /// <para>The client abandons the delete only when it is disposed, or when the servers' data was replaced
    /// (<see cref="SessionInfo.HistoryWasReset"/>) and the znode does not belong to this session. In the latter case, the caller gets an
    /// <see cref="OutcomeUnknownException"/>.</para> <para>A znode that is created at the same path in the meantime is not deleted. After a
    /// connection loss, the client deletes the znode only if it is no newer than the state that the client had seen at the time of the
    /// call.</para> <para>Servers with a full disk or without a quorum can reject writes for a long time. The caller then gets the error
    /// (<see cref="ErrorCode.NotReadOnly"/>), and the delete continues in the background for the znode that existed at the time of the
    /// rejection.</para>
    /// </remarks>
    public bool Guaranteed { get; init; }
}
