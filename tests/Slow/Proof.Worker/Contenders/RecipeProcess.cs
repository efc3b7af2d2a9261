using Coordination.Client;

namespace Coordination.Proof.Worker.Contenders;

/// <summary>
/// Runs Coordination's recipes in a separate process, which a test can kill or pause as it does the Curator and kazoo processes.
/// </summary>
internal static class RecipeProcess
{
    public static async Task RunAsync(Settings settings, CancellationToken stop)
    {
        await using (var client = CoordinationClient.Create(settings.Text("server")))
        {
            SessionInfo session = await client.ConnectAsync(stop);
            Console.WriteLine($"> session {session.Id}");
            await using var load = new RecipeWorkload(
                client, new RemoteExclusionChecker(settings.Number("referee")), settings.Text("name"), settings.Number("leases"));
            await Task.Delay(Timeout.Infinite, stop).ContinueWith(static _ => { }, TaskScheduler.Default);
        }

        Console.WriteLine("> over");
    }
}
