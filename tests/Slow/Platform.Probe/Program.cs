using Coordination.Platform.Probe;
using Coordination.Server;

try
{
    await (args switch
    {
        ["serve", string directory] => Scenarios.ServeAsync(directory),
        ["restart", string directory] => Scenarios.RestartAsync(directory),
        ["dead-servers"] => Scenarios.ConnectPastDeadServersAsync(),
        ["link"] => Scenarios.RefuseAndRestoreLinkAsync(),
        ["recover", string directory] => RecoveryScenario.HoldAsync(directory),
        ["ensemble", string directory] => Scenarios.FailOverAsync(directory),
        _ => throw new ArgumentException($"Unknown scenario: {string.Join(' ', args)}"),
    });
    return 0;
}
catch (Exception error) when (error is IOException or ServerConfigurationException)
{
    Console.WriteLine($"refused: {error.Message}");
    return 2;
}
catch (Exception error)
{
    // An unhandled exception would start Wine's debugger.
    Console.Error.WriteLine(error);
    return 1;
}
