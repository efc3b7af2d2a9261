using System.Text;
using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>Represents a partition that is assigned to this process.</summary>
/// <param name="Name">The name of the partition.</param>
/// <param name="Hold">The lock on the partition. Use it for guarded transactions and fencing tokens.</param>
public sealed record Partition(string Name, IFenced Hold)
{
    /// <summary>
    /// Gets a token that is canceled when the work should finish: the partition has moved or was removed, the process is stopping, or the lock
    /// is lost. It marks the start of <see cref="PartitionedServiceOptions.GracePeriod"/>.
    /// </summary>
    public CancellationToken EndRequestedToken { get; init; }

    /// <summary>
    /// Gets the callback that receives each report: the exception of a failure, or <see langword="null"/> for a success. Set it in a unit
    /// test to see what the work reports. It is not part of the partition's equality or text.
    /// </summary>
    public Action<Exception?>? OnReport { get; init; }

    /// <summary>Reports an exception that the work has caught. After three failures in a row, the partition is shown as failing.</summary>
    /// <remarks>
    /// That ends with <see cref="ReportSuccess"/>, or when the partition moves or its lock is lost. A report is ignored after
    /// <see cref="EndRequestedToken"/> is canceled or the run has ended. The method is thread-safe and does not wait for the servers.
    /// </remarks>
    /// <param name="exception">The exception. Only its type is stored on the servers.</param>
    public void ReportFailure(Exception exception)
    {
        ArgumentNullException.ThrowIfNull(exception);
        OnReport?.Invoke(exception);
    }

    /// <summary>Reports that the work has succeeded, which clears its failures. It is cheap enough to call for every item.</summary>
    public void ReportSuccess() => OnReport?.Invoke(null);

    /// <inheritdoc/>
    public bool Equals(Partition? other) =>
        other is not null && (Name, Hold, EndRequestedToken).Equals((other.Name, other.Hold, other.EndRequestedToken));

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Name, Hold, EndRequestedToken);

    private bool PrintMembers(StringBuilder builder)
    {
        builder.Append("Name = ").Append(Name).Append(", Hold = ").Append(Hold).Append(", EndRequestedToken = ").Append(EndRequestedToken);
        return true;
    }
}

/// <summary>Distributes partitions evenly among the processes that list them.</summary>
/// <remarks>
/// When a process joins or leaves, only its own share moves. A partition moves to a new owner only after the previous owner has released it.
/// </remarks>
public interface IPartitioner
{
    /// <summary>Joins the group and processes the assigned partitions until canceled.</summary>
    /// <param name="work">
    /// The delegate to run concurrently for each partition assigned to this process. Its token is canceled when the partition is
    /// reassigned or removed, its lock is lost or the partitioner stops. The partition is released when the delegate returns. If it returns
    /// or throws before its token is canceled, it is restarted after 1 second.
    /// </param>
    /// <param name="cancellationToken">
    /// A token that stops the partitioner. All running delegates are canceled and awaited, and the znodes of this process are deleted.
    /// </param>
    /// <returns>A task that completes when the token is canceled and all work has ended.</returns>
    /// <exception cref="ObjectDisposedException">The client has been disposed.</exception>
    Task RunAsync(Func<Partition, CancellationToken, Task> work, CancellationToken cancellationToken);
}
