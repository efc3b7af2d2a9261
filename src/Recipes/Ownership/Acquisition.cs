using System.Diagnostics;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Measures and traces one lock acquisition. The span <c>coordination.lock.acquire</c> links to the trace of the holder that the caller
/// waited for. Exceptions from diagnostic listeners never affect the acquisition.
/// </summary>
internal sealed class Acquisition : IDisposable
{
    private static readonly ActivitySource Activities = new(CoordinationDiagnostics.ActivitySourceName);

    private readonly RecipeContext _context;
    private readonly string _recipe;
    private readonly long _began;
    private bool _acquired;
    private bool _linked;
    private ZnodePath? _part;

    public Acquisition(RecipeContext context, string recipe, ZnodePath path)
    {
        _context = context;
        _recipe = recipe;
        _began = context.Time.GetTimestamp();
        Activity = context.Traces && CoordinationDiagnostics.CanStartSpan ? StartActivity() : null;
        Activity?.SetTag("coordination.recipe", recipe).SetTag("coordination.path", path.Value);
    }

    /// <summary>The span, or null if there is no listener.</summary>
    public Activity? Activity { get; }

    /// <summary>Whether the span still needs a link to the holder's trace.</summary>
    public bool WantsHolder => !_linked && Activity is { IsAllDataRequested: true };

    // An election reports its own failures, and recovers as a follower without acquiring anything.
    private LockDenials? Denials => _recipe == RecipeNames.Latch || !_context.ReportsDenials ? null : PerClient<LockDenials>.Of(_context);

    /// <summary>Moves on to a lock. The span of a composite lock names the last of its locks that it had to wait for.</summary>
    public void BeginStep(ZnodePath path)
    {
        if (_recipe == RecipeNames.CompositeLock)
            (_part, _linked) = (path, false);
    }

    /// <summary>Records the identity and trace of the holder that the caller waits for.</summary>
    /// <param name="holder">The data of the holder's znode as text, or null if that znode is gone.</param>
    public void WaitsFor(string? holder)
    {
        _linked = true;
        if (holder is null)
            return;

        (string identity, string? traceParent) = ContenderIdentity.Read(holder);
        Activity?.SetTag("coordination.lock.holder", identity);
        if (_part is { } part)
            Activity?.SetTag("coordination.path", part.Value);
        if (ActivityContext.TryParse(traceParent, traceState: null, isRemote: true, out ActivityContext trace))
            Activity?.AddLink(new(trace));
    }

    public void Succeeded()
    {
        _acquired = true;
        Denials?.Clear();
    }

    /// <summary>Reports a failure to the client's health check and partitioners, if the servers denied the lock.</summary>
    public void Failed(Exception failure)
    {
        Denials?.Failed(_context, failure);
        PerClient<QuotaRefusals>.Of(_context).WriteFailed(failure);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _context.Metrics.Waited(_recipe, _acquired, _context.Time.GetElapsedTime(_began));
        Activity?.SetTag("coordination.outcome", RecipeMetrics.Outcome(_acquired));
        try
        {
            Activity?.Dispose();
        }
        catch (Exception)
        {
            // An exception from a diagnostic listener must not affect the recipe.
        }
    }

    private static Activity? StartActivity()
    {
        try
        {
            return Activities.StartActivity("coordination.lock.acquire");
        }
        catch (Exception)
        {
            return null;
        }
    }
}
