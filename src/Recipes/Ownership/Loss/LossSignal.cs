using System.Diagnostics.CodeAnalysis;
using System.Reactive.Disposables;
using Coordination.Client;
using Microsoft.Extensions.Logging;

namespace Coordination.Recipes;

/// <summary>
/// The token that signals the loss of a lock or lease, and the token sources linked to it. The thread that detects the loss cancels each
/// source directly, because a token callback would wait for the application's callbacks on that token.
/// </summary>
[SuppressMessage("Design", "CA1001:Types that own disposable fields should be disposable", Justification = "The token outlives the release.")]
internal sealed class LossSignal
{
    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _source = new();
    private readonly SessionInfo _session;
    private readonly IDisposable _withSession;
    private LinkedList<(CancellationTokenSource Source, IDisposable WithSession)>? _links;
    private bool _isDetached;

    public LossSignal(SessionInfo session, ILogger logger)
    {
        Logger = logger;
        _session = session;
        _withSession = session.CancelWhenLost(_source);
    }

    /// <summary>Canceled by <see cref="Cancel"/>, or when the session is lost unless <see cref="Detach"/> was called first.</summary>
    public CancellationToken Token => _source.Token;

    /// <summary>Receives the exceptions of the tokens' callbacks.</summary>
    public ILogger Logger { get; }

    /// <summary>Whether <see cref="HoldTimeLimit"/> canceled the token, which does not end ownership.</summary>
    public bool IsOverdue { get; set; }

    /// <summary>The handle's record in the HTTP request that acquired it, if any.</summary>
    public LostHandleScope.Entry? InRequest { get; set; }

    /// <summary>
    /// Arranges for a source to be canceled when <see cref="Token"/> is. Dispose the result before you dispose the source.
    /// </summary>
    public IDisposable Link(CancellationTokenSource source)
    {
        lock (_gate)
        {
            if (_source.IsCancellationRequested)
            {
                CancelSource(source);
                return Disposable.Empty;
            }

            _links ??= new();
            return Disposable.Create(_links.AddLast((source, _isDetached ? Disposable.Empty : _session.CancelWhenLost(source))), Unlink);
        }
    }

    /// <summary>Reports a loss that did not end the session, such as a deleted znode.</summary>
    public void Cancel()
    {
        lock (_gate)
        {
            CancelSource(_source);
            foreach ((CancellationTokenSource source, _) in _links ?? [])
                CancelSource(source);
        }
    }

    /// <summary>Unregisters from the session's lost token, which would otherwise keep undisposed sources alive.</summary>
    public void Detach()
    {
        InRequest?.Released();
        lock (_gate)
        {
            _isDetached = true;
            _withSession.Dispose();
            if (_links is null)
                return;
            foreach ((_, IDisposable withSession) in _links)
                withSession.Dispose();
        }
    }

    private void CancelSource(CancellationTokenSource source) => ApplicationTokens.CancelWithoutWaiting(source, Logger.TokenCallbackThrew);

    private void Unlink(LinkedListNode<(CancellationTokenSource Source, IDisposable WithSession)> link)
    {
        lock (_gate)
        {
            link.Value.WithSession.Dispose();
            _links!.Remove(link);
        }
    }
}
