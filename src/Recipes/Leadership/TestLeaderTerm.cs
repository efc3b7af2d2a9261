using System.Diagnostics.CodeAnalysis;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Represents a leadership term that a unit test controls. It needs no server and no host, and excludes no other leader.</summary>
/// <param name="fencingToken">The fencing token of the term.</param>
/// <param name="holderPath">The znode that a transaction with <c>GuardedBy</c> checks.</param>
[SuppressMessage("Usage", "CA2213:Disposable fields should be disposed", Justification = "The tokens outlive the term, and have no timer.")]
public sealed class TestLeaderTerm(long fencingToken = 1, string holderPath = "/test-leader") : LeaderTerm
{
    private readonly CancellationTokenSource _lost = new();
    private readonly CancellationTokenSource _endRequested = new();
    private volatile bool _hasResigned;

    /// <inheritdoc/>
    public override ZnodePath? HolderPath { get; } = new ZnodePath(holderPath);

    /// <inheritdoc/>
    public override CancellationToken HandleLostToken => _lost.Token;

    /// <inheritdoc/>
    public override long FencingToken => fencingToken;

    /// <summary>Gets one day, or zero after the term was lost or disposed.</summary>
    public override TimeSpan SafeFor => _hasResigned || _lost.IsCancellationRequested ? TimeSpan.Zero : TimeSpan.FromDays(1);

    /// <inheritdoc/>
    public override CancellationToken EndRequestedToken => _endRequested.Token;

    /// <summary>Gets the callback that receives each report: the exception of a failure, or <see langword="null"/> for a success.</summary>
    public Action<Exception?>? OnReport { get; init; }

    /// <summary>Runs the <c>ExecuteAsync</c> method of a service once, with this term.</summary>
    /// <param name="service">The service. It need not be registered or started.</param>
    /// <param name="cancellationToken">A token that cancels the service's stopping token, as <see cref="Lose"/> does.</param>
    /// <returns>A task that ends as the method does, including any exception or cancellation.</returns>
    public async Task RunAsync(ElectedBackgroundService service, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(service);
        await LeaveContext.Now();
        using CancellationTokenSource stopping = CreateLinkedTokenSource(cancellationToken);
        await service.ExecuteForTestAsync(this, stopping.Token);
    }

    /// <summary>Simulates the loss of leadership, which cancels <see cref="HandleLostToken"/> and the stopping token.</summary>
    public void Lose() => _lost.Cancel();

    /// <inheritdoc/>
    public override void RequestEnd() => _endRequested.Cancel();

    /// <inheritdoc/>
    public override void ReportFailure(Exception exception)
    {
        ArgumentNullException.ThrowIfNull(exception);
        OnReport?.Invoke(exception);
    }

    /// <inheritdoc/>
    public override void ReportSuccess() => OnReport?.Invoke(null);

    /// <inheritdoc/>
    public override ValueTask<bool> ConfirmAsync(CancellationToken cancellationToken = default) => new(SafeFor > TimeSpan.Zero);

    /// <inheritdoc/>
    public override ValueTask DisposeAsync()
    {
        _hasResigned = true;
        return ValueTask.CompletedTask;
    }
}
