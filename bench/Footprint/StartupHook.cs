using Coordination.Bench.Footprint;

/// <summary>The runtime calls this in a process whose DOTNET_STARTUP_HOOKS variable names this assembly.</summary>
internal static class StartupHook
{
    public static void Initialize() => HeapReporter.Start();
}
