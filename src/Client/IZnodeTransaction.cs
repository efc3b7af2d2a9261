using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>
/// Represents ownership, such as a lock or a leadership term, that another client can take over when the owner's session ends. Provides the
/// means to detect that loss and to fence writes.
/// </summary>
public interface IFenced
{
    /// <summary>
    /// Gets the path of the znode that represents the ownership, or <see langword="null"/> if there is no such znode or another owner could
    /// reuse its name.
    /// </summary>
    ZnodePath? HolderPath { get; }

    /// <summary>
    /// Gets a token that is canceled when ownership is lost or presumed lost. It is canceled before session expiry can let another client
    /// take over. Releasing ownership does not cancel it.
    /// </summary>
    CancellationToken HandleLostToken { get; }

    /// <summary>
    /// Gets the fencing token: the ID of the transaction that created the owner's znode (czxid). It is greater than the token of every
    /// earlier owner of the same lock. Store it in the protected resource before you read from it. The resource must then reject
    /// lower tokens.
    /// </summary>
    long FencingToken { get; }

    /// <summary>Gets how much longer ownership is guaranteed to be valid, or zero if it is lost.</summary>
    /// <remarks>A hypervisor that pauses the machine can also stop its clock. Only fencing protects a write after such a pause.</remarks>
    TimeSpan SafeFor { get; }

    /// <summary>Confirms with the server that ownership is still valid, in one round trip that requires a quorum.</summary>
    /// <param name="cancellationToken">A token that cancels the wait.</param>
    /// <returns><see langword="true"/> if ownership is confirmed; <see langword="false"/> if it is lost or cannot be confirmed.</returns>
    ValueTask<bool> ConfirmAsync(CancellationToken cancellationToken = default);

    /// <summary>Creates a source that is canceled when ownership is lost or the caller's token is canceled.</summary>
    /// <remarks>
    /// The handles of Coordination's recipes cancel this source at the same time as <see cref="HandleLostToken"/>. A source that you link
    /// to that token yourself is canceled by one of the token's callbacks, which run one after another.
    /// </remarks>
    /// <param name="cancellationToken">The caller's token.</param>
    /// <returns>The source, whose token is the one to pass to the protected work. Dispose it when the work ends.</returns>
    CancellationTokenSource CreateLinkedTokenSource(CancellationToken cancellationToken = default) =>
        CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, HandleLostToken);
}

/// <summary>A set of writes that the server applies atomically: all of them or none. Add the operations, then commit once.</summary>
public interface IZnodeTransaction
{
    /// <summary>Adds a check that a znode has a given version.</summary>
    /// <param name="path">The path of the znode.</param>
    /// <param name="version">The version that the znode must have, or -1 to check only that it exists.</param>
    /// <returns>This transaction, so that calls can be chained.</returns>
    IZnodeTransaction Check(ZnodePath path, int version);

    /// <summary>Adds an operation that creates a znode.</summary>
    /// <remarks>
    /// The parent must exist or be created earlier in the transaction. Otherwise, the transaction fails with
    /// <see cref="ErrorCode.NoNode"/>.
    /// </remarks>
    /// <param name="path">The path of the znode.</param>
    /// <param name="data">The data to store.</param>
    /// <param name="options">The kind, time to live and ACL, or <see langword="null"/> to use the defaults.</param>
    /// <returns>This transaction, so that calls can be chained.</returns>
    /// <exception cref="ArgumentException">
    /// <see cref="CreateOptions.CreateParents"/>, <see cref="CreateOptions.PersistentParents"/>, <see cref="CreateOptions.ListSiblings"/> or
    /// <see cref="CreateOptions.SurviveLostReply"/> is set.
    /// </exception>
    IZnodeTransaction Create(ZnodePath path, ReadOnlyMemory<byte> data = default, CreateOptions? options = null);

    /// <summary>Adds an operation that replaces the data of a znode.</summary>
    /// <param name="path">The path of the znode.</param>
    /// <param name="data">The new data.</param>
    /// <param name="expectedVersion">The version that the znode must have, or <see langword="null"/> to accept any version.</param>
    /// <returns>This transaction, so that calls can be chained.</returns>
    IZnodeTransaction Set(ZnodePath path, ReadOnlyMemory<byte> data, int? expectedVersion = null);

    /// <summary>Adds an operation that deletes a znode.</summary>
    /// <param name="path">The path of the znode.</param>
    /// <param name="expectedVersion">The version that the znode must have, or <see langword="null"/> to accept any version.</param>
    /// <returns>This transaction, so that calls can be chained.</returns>
    IZnodeTransaction Delete(ZnodePath path, int? expectedVersion = null);

    /// <summary>
    /// Makes the transaction fail unless the owner's znode still exists. If ownership is already lost at commit, the transaction fails
    /// without being sent.
    /// </summary>
    /// <param name="holder">A lock handle or leadership term.</param>
    /// <returns>This transaction, so that calls can be chained.</returns>
    IZnodeTransaction GuardedBy(IFenced holder);

    /// <summary>Commits the transaction, and throws if one of its operations fails.</summary>
    /// <param name="cancellationToken">A token that cancels the wait. A transaction that was already sent can still be applied.</param>
    /// <returns>One result per operation, including guards, in the order in which they were added.</returns>
    /// <exception cref="OutcomeUnknownException">
    /// The connection was lost before the response arrived. The transaction may have been applied.
    /// </exception>
    /// <exception cref="SessionLostException">Ownership passed to <see cref="GuardedBy"/> is lost. Nothing was applied.</exception>
    /// <exception cref="CoordinationException">
    /// An operation failed, so nothing was applied. The exception has the path of that operation and the usual type for its error, such as
    /// <see cref="VersionMismatchException"/>.
    /// </exception>
    ValueTask<IReadOnlyList<MultiResult>> CommitAsync(CancellationToken cancellationToken = default);

    /// <summary>Commits the transaction, and returns the failure of an operation instead of throwing it.</summary>
    /// <param name="cancellationToken">A token that cancels the wait. A transaction that was already sent can still be applied.</param>
    /// <returns>The outcome. Nothing was applied unless <see cref="TransactionOutcome.Committed"/> is set.</returns>
    /// <exception cref="OutcomeUnknownException">
    /// The connection was lost before the response arrived. The transaction may have been applied.
    /// </exception>
    /// <exception cref="SessionLostException">
    /// Ownership passed to <see cref="GuardedBy"/> is lost. The transaction was not sent.
    /// </exception>
    ValueTask<TransactionOutcome> TryCommitAsync(CancellationToken cancellationToken = default);
}

/// <summary>The outcome of a transaction.</summary>
/// <param name="Committed"><see langword="true"/> if all operations were applied; <see langword="false"/> if none was.</param>
/// <param name="Results">One result per operation, including guards, in the order in which they were added.</param>
public sealed record TransactionOutcome(bool Committed, IReadOnlyList<MultiResult> Results)
{
    /// <summary>Gets the index of the operation that failed, or -1 if none failed.</summary>
    public int FailedIndex
    {
        get
        {
            for (int i = 0; i < Results.Count; i++)
            {
                if (Results[i].Type == OpCode.Error && Results[i].Error is not (ErrorCode.Ok or ErrorCode.RuntimeInconsistency))
                    return i;
            }

            return -1;
        }
    }

    /// <summary>Gets the error code of the operation that failed, or <see cref="ErrorCode.Ok"/> if none failed.</summary>
    public ErrorCode Error => FailedIndex < 0 ? ErrorCode.Ok : Results[FailedIndex].Error;
}
