namespace Coordination.Recipes;

/// <summary>
/// Records whether the code of one request disposed a lost handle. Work that is canceled by a loss throws an ordinary cancellation, and
/// disposal must not throw, so nothing else tells the request's exception handler the cause.
/// </summary>
internal sealed class LostHandleScope
{
    private static readonly AsyncLocal<LostHandleScope?> Current = new();

    private volatile bool _hasLoss;

    public static bool HasLoss => Current.Value is { _hasLoss: true };

    /// <summary>Begins a scope for the rest of the calling async method.</summary>
    public static void Enter() => Current.Value = new();

    public static void RecordLoss() => Current.Value?._hasLoss = true;
}
