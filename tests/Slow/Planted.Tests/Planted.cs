namespace Coordination.Server;

/// <summary>Selects the planted defect that is active on this thread. The product does not contain this class.</summary>
internal static class Planted
{
    [ThreadStatic]
    private static int _active;

    /// <summary>The number of the active defect, or 0 for none.</summary>
    public static int Active
    {
        get => _active;
        set => _active = value;
    }

    public static bool Is(int defect) => _active == defect;
}
