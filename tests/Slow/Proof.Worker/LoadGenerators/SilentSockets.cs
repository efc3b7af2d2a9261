using System.Net;

namespace Coordination.Proof.Worker.LoadGenerators;

internal static class SilentSockets
{
    public static Task RunAsync(Settings settings, CancellationToken stop) =>
        LoadClients.RunAsync("silent", IPEndPoint.Parse(settings.Text("server")), settings.Number("count"), (_, _, _) => Task.CompletedTask, stop);
}
