namespace Coordination.Recipes;

/// <summary>
/// The locks that <c>RunAsync</c> or <c>RequireLock</c> holds around the current code. Requesting one of them again is only a warning,
/// because the scope also flows into tasks that the holder does not await. A scope can also name the work of the locks that are requested
/// inside it.
/// </summary>
internal sealed class LockScope(object? holder, LockScope? outer) : IDisposable
{
    private static readonly AsyncLocal<LockScope?> Current = new();

    private readonly object? _holder = holder;
    private LockScope? _outer = outer;
    private Hold? _hold;
    private Hold? _acquired;

    /// <summary>The work of the innermost scope that names one.</summary>
    public static WorkMarker? CurrentWork => OfWork?.Work;

    /// <summary>Whether any scope around the current code has a hold.</summary>
    public static bool HasHolds
    {
        get
        {
            LockScope? scope = Current.Value;
            while (scope is { _hold: null })
                scope = scope._outer;
            return scope is not null;
        }
    }

    /// <summary>The holds of all scopes around the current code.</summary>
    public static IEnumerable<Hold> HoldsAround
    {
        get
        {
            for (LockScope? scope = Current.Value; scope is not null; scope = scope._outer)
            {
                if (scope._hold is { } hold)
                    yield return hold;
            }
        }
    }

    public WorkMarker? Work { get; set; }

    /// <summary>The holds that were added to this scope.</summary>
    public IEnumerable<Hold> Holds
    {
        get
        {
            for (LockScope? scope = this; scope is not null && scope._holder == _holder; scope = scope._outer)
            {
                if (scope._hold is { } hold)
                    yield return hold;
            }
        }
    }

    private static LockScope? OfWork
    {
        get
        {
            LockScope? scope = Current.Value;
            while (scope is { Work: null })
                scope = scope._outer;
            return scope;
        }
    }

    /// <summary>Begins a scope for the rest of the calling async method. The holder's text names it in the warning.</summary>
    public static LockScope Enter(object? holder) => Current.Value = new(holder, Current.Value);

    public static void WarnIfHeld(RecipeContext context, ContenderQueue queue)
    {
        for (LockScope? scope = Current.Value; scope is not null; scope = scope._outer)
        {
            if (scope._hold is { IsHeld: true } hold && Blocks(hold, queue))
                context.Logger.LockRequestedByHolder(queue.Path, scope._holder?.ToString(), hold.Contender.Path);
        }
    }

    /// <summary>Tells a request's scope about its new hold, which an application's own provider may hide inside another handle.</summary>
    public static void Acquired(Hold hold)
    {
        if (OfWork is { Work.Kind: LockWorkKind.Request } scope)
            scope._acquired = hold;
    }

    /// <param name="hold">Null if an application's own handle hides it. See <see cref="Acquired"/>.</param>
    public void Add(Hold? hold)
    {
        if (_hold is not null)
            _outer = new(_holder, _outer) { _hold = _hold };
        _hold = hold ?? _acquired;
        _acquired = null;
    }

    /// <summary>Drops the references, which tasks that outlive the scope would otherwise keep alive.</summary>
    public void Dispose()
    {
        _hold = null;
        _acquired = null;
        _outer = null;
        Work = null;
    }

    private static bool Blocks(Hold hold, ContenderQueue queue) =>
        hold.Queue.Path == queue.Path
        && queue.IsOwned(hold.Contender)
        && queue.Kind.BlockedBy.Contains(hold.Queue.Kind.BaseName, StringComparer.Ordinal);
}
