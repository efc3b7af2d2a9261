namespace Coordination.Server.Slow.Tests.Liveness;

internal static class Scenarios
{
    /// <summary>Runs scenarios that mostly wait for real time side by side, and reports each one that fails.</summary>
    public static Task RunAsync(params (string Name, Func<Task> Run)[] scenarios)
    {
        Dictionary<string, Task> running = scenarios.ToDictionary(static one => one.Name, static one => Task.Run(one.Run), StringComparer.Ordinal);
        return Assert.AllAsync(running.Keys, name => running[name]);
    }
}
