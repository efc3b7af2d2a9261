using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>The token source that <see cref="IFenced.CreateLinkedTokenSource"/> returns for this library's handles.</summary>
internal sealed class LinkedSource : CancellationTokenSource
{
    private readonly IDisposable[] _links;
    private readonly CancellationTokenRegistration _withCaller;

    public LinkedSource(ReadOnlySpan<LossSignal> losses, CancellationToken cancellationToken)
    {
        _links = new IDisposable[losses.Length];
        for (int i = 0; i < losses.Length; i++)
            _links[i] = losses[i].Link(this);
        _withCaller = cancellationToken.UnsafeRegister(static source => ((LinkedSource)source!).Cancel(), this);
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
}
