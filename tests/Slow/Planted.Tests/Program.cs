namespace Coordination.Server;

/// <summary>Replaces the server's entry class, which the copy omits because the tests have their own entry point.</summary>
internal static class Program
{
    public static void Exit(Exception? failure) => throw new InvalidOperationException("A simulated server tried to end the process.", failure);
}
