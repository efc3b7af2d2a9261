using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Represents one participant in a leader election.</summary>
/// <remarks>
/// The latch joins the election when you wait for leadership, and can lead for any number of consecutive terms. If several callers wait on
/// the same latch, only one leads at a time. The znode layout is compatible with Curator's <c>LeaderLatch</c> or, optionally, its
/// <c>LeaderSelector</c>. Disposing the latch cancels the <see cref="LeaderTerm.HandleLostToken"/> of a term that you have not disposed. A term
/// from <see cref="WaitForLeadershipAsync"/> then resigns at once. A term from <see cref="TermsAsync"/> resigns when the loop's body has
/// returned. Disposal waits up to 5 seconds for that, unless the body itself disposes the latch.
/// </remarks>
public interface ILeaderLatch : IAsyncDisposable
{
    /// <summary>Gets the ID that other participants see. It is stored as the data of this participant's znode.</summary>
    string ParticipantId { get; }

    /// <summary>
    /// Gets a sequence that emits the participant's current state on subscription and then every change. It completes when the latch is
    /// disposed.
    /// </summary>
    IObservable<LeadershipChange> Changes { get; }

    /// <summary>
    /// Joins the election and waits until this participant is the leader. If the call fails or is canceled, its znode is deleted.
    /// </summary>
    /// <param name="cancellationToken">A token to cancel the wait and leave the election.</param>
    /// <returns>The leadership term. Dispose it to resign, and also when it is lost and its work has stopped.</returns>
    /// <exception cref="ConnectionUnavailableException">No server could be reached to join the election.</exception>
    ValueTask<LeaderTerm> WaitForLeadershipAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Yields a term each time this participant becomes the leader. Each term is resigned when the loop requests the next one.
    /// </summary>
    /// <remarks>
    /// Failures are logged and retried. The sequence ends when the latch is disposed, or with an <see cref="OperationCanceledException"/>
    /// when the token is canceled.
    /// </remarks>
    /// <param name="cancellationToken">A token that ends the sequence.</param>
    /// <returns>The sequence of leadership terms.</returns>
    IAsyncEnumerable<LeaderTerm> TermsAsync(CancellationToken cancellationToken = default);

    /// <summary>Lists the participants in the election.</summary>
    /// <param name="cancellationToken">A token to cancel the operation.</param>
    /// <returns>The participants, starting with the leader.</returns>
    ValueTask<IReadOnlyList<Participant>> GetParticipantsAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Watches the election's leader without joining the election. The sequence emits the current leader, or none, and then the changes.
    /// </summary>
    /// <remarks>
    /// The result is only a hint, because the leader can change at any time. Only a <see cref="LeaderTerm"/> entitles you to lead. Each
    /// subscriber is called on the thread pool, and a slow one receives only the latest view. The sequence continues across outages and
    /// sessions, fails if read permission is denied, and completes when the latch or the client is disposed.
    /// </remarks>
    /// <returns>The sequence of views.</returns>
    IObservable<LeaderView> ObserveLeader();

    /// <summary>
    /// Asks the current leader to resign by canceling its <see cref="LeaderTerm.EndRequestedToken"/>. Curator leaders ignore the request.
    /// </summary>
    /// <param name="cancellationToken">A token to cancel the operation.</param>
    /// <returns><see langword="true"/> if the request was sent to a leader; otherwise, <see langword="false"/>.</returns>
    /// <exception cref="InvalidOperationException">
    /// This latch does not lead, and a candidate may be Curator's <c>LeaderLatch</c>, which would miss its turn. Nothing was changed.
    /// </exception>
    ValueTask<bool> RequestHandoverAsync(CancellationToken cancellationToken = default);
}

/// <summary>Represents one term of leadership. Stop the leader's work when <see cref="IFenced.HandleLostToken"/> is canceled.</summary>
/// <remarks>Dispose the term to resign. Disposal never throws because of a network failure, and disposing again has no effect.</remarks>
public abstract class LeaderTerm : IFenced, IAsyncDisposable
{
    /// <inheritdoc/>
    public abstract ZnodePath? HolderPath { get; }

    /// <inheritdoc/>
    public abstract CancellationToken HandleLostToken { get; }

    /// <inheritdoc/>
    public abstract long FencingToken { get; }

    /// <inheritdoc/>
    public abstract TimeSpan SafeFor { get; }

    /// <inheritdoc/>
    public abstract ValueTask<bool> ConfirmAsync(CancellationToken cancellationToken = default);

    /// <inheritdoc/>
    public virtual CancellationTokenSource CreateLinkedTokenSource(CancellationToken cancellationToken = default) =>
        CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, HandleLostToken);

    /// <summary>
    /// Gets a token that is canceled when the term should end gracefully, because this was requested or the maximum term was reached. The
    /// term remains valid until you dispose it, and then the next leader takes over.
    /// </summary>
    public abstract CancellationToken EndRequestedToken { get; }

    /// <summary>
    /// Requests the end of this term. This only cancels <see cref="EndRequestedToken"/>; the leader decides when to resign.
    /// </summary>
    public abstract void RequestEnd();

    /// <summary>Reports an exception that the leader's work has caught. After three failures in a row, the work is shown as failing.</summary>
    /// <remarks>
    /// That ends with <see cref="ReportSuccess"/> or with the term. A report is ignored after the term was asked to end, was lost or has
    /// ended. The method is thread-safe and does not wait for the servers. The base implementation only checks its argument.
    /// </remarks>
    /// <param name="exception">The exception. Only its type is stored on the servers.</param>
    public virtual void ReportFailure(Exception exception) => ArgumentNullException.ThrowIfNull(exception);

    /// <summary>Reports that the leader's work has succeeded, which clears its failures. It is cheap enough to call for every item.</summary>
    public virtual void ReportSuccess()
    {
    }

    /// <summary>Resigns leadership.</summary>
    /// <returns>
    /// A task that completes when another participant can lead, or when deletion of the znode continues in the background.
    /// </returns>
    public abstract ValueTask DisposeAsync();
}

/// <summary>Specifies the state of an election participant.</summary>
public enum LeadershipState
{
    /// <summary>The participant is not in the election.</summary>
    Idle,

    /// <summary>The participant is waiting to become the leader.</summary>
    Waiting,

    /// <summary>The participant is the leader.</summary>
    Leading,

    /// <summary>The participant has lost leadership, or must assume that it has.</summary>
    Lost,

    /// <summary>The participant has resigned.</summary>
    Resigned,
}

/// <summary>Describes a change in the state of an election participant.</summary>
/// <param name="State">The new state.</param>
/// <param name="Term">
/// The affected term if the state is <see cref="LeadershipState.Leading"/>, <see cref="LeadershipState.Lost"/> or
/// <see cref="LeadershipState.Resigned"/>; otherwise, <see langword="null"/>.
/// </param>
public sealed record LeadershipChange(LeadershipState State, LeaderTerm? Term = null);

/// <summary>Describes a participant in an election.</summary>
/// <param name="Id">The participant ID.</param>
/// <param name="IsLeader">Whether the participant is first in the election and therefore the leader.</param>
/// <param name="Path">The path of the participant's znode.</param>
/// <param name="Since">The time when the participant joined, according to the server's clock.</param>
public sealed record Participant(string Id, bool IsLeader, ZnodePath Path, DateTimeOffset Since)
{
    internal static Participant Of(ZnodePath path, string data, in ZnodeStat stat, bool isLeader) =>
        new(ReleaseSignal.RemoveFrom(data), isLeader, path, DateTimeOffset.FromUnixTimeMilliseconds(stat.Ctime));
}

/// <summary>Describes the leader of an election at a point in time.</summary>
/// <param name="Leader">The leader, or <see langword="null"/> if the election has no participant.</param>
/// <param name="Freshness">Whether the view is up to date with the server.</param>
public sealed record LeaderView(Participant? Leader, Freshness Freshness);
