using Coordination.Client;
using Microsoft.Extensions.Logging;

namespace Coordination.Recipes;

/// <summary>
/// The token source that <see cref="IFenced.CreateLinkedTokenSource"/> returns for this library's handles. Every recipe passes its token to
/// the application's work, so an exception from the application's callbacks never reaches the recipe's own sources and timers.
/// </summary>
internal sealed class LinkedSource : CancellationTokenSource
{
    private readonly IDisposable[] _links;
    private readonly ILogger _logger;
    private readonly CancellationTokenRegistration _withCaller;

    public LinkedSource(ReadOnlySpan<LossSignal> losses, CancellationToken cancellationToken)
    {
        _logger = losses[0].Logger;
        _links = new IDisposable[losses.Length];
        for (int i = 0; i < losses.Length; i++)
            _links[i] = losses[i].Link(this);
        _withCaller = cancellationToken.UnsafeRegister(static source => ((LinkedSource)source!).CancelWithCaller(), this);
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _withCaller.Dispose();
            foreach (IDisposable link in _links)
                link.Dispose();
        }

        base.Dispose(disposing);
    }

    private void CancelWithCaller() => ApplicationTokens.Cancel(this, _logger.TokenCallbackThrew);
}
