using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Microsoft.Extensions.DependencyInjection;

namespace Coordination.Platform.Probe;

internal static class RecoveryScenario
{
    private static readonly TimeSpan SessionTimeout = TimeSpan.FromHours(1);

    /// <summary>Holds a lock on an embedded server that keeps its data, and starts a second client with the same recovery directory.</summary>
    public static async Task HoldAsync(string directory)
    {
        string recovery = Path.Combine(directory, "recovery");
        ServiceCollection services = new();
        services.AddLogging();
        services.AddEmbeddedCoordinationServer(
            options => (options.DataDirectory, options.MaxSessionTimeout) = (Path.Combine(directory, "data"), SessionTimeout));
        services.AddCoordination(options => (options.RecoveryDirectory, options.SessionTimeout) = (recovery, SessionTimeout));
        await using ServiceProvider provider = services.BuildServiceProvider();
        await using IDistributedLockHandle handle =
            await provider.GetRequiredService<ICoordinationClient>().CreateLock("/held").AcquireAsync(TimeSpan.FromSeconds(30));

        await using CoordinationClient second = new(
            new() { RecoveryDirectory = recovery }, new() { Endpoint = provider.GetRequiredService<ICoordinationEndpoint>() });
        await second.ConnectAsync();
        await using IDistributedLockHandle? other = await second.CreateLock("/held").TryAcquireAsync();
        Console.WriteLine($"exclusive: {other is null}");
        await Console.In.ReadToEndAsync();
    }
}
