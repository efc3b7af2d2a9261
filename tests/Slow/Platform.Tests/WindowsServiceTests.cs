using Coordination.Client;
using Coordination.Testing;

namespace Coordination.Platform.Tests;

public sealed class WindowsServiceTests(Launcher launcher)
{
    [Fact]
    public async Task The_service_keeps_its_data_beside_its_configuration_through_a_stop_and_a_start()
    {
        using TempDirectory directory = new();
        int port = LoopbackPort.Free(1)[0];
        string file = directory.Combine("zoo.cfg");
        await File.WriteAllTextAsync(file, $"dataDir=data\nclientPortAddress=127.0.0.1\nclientPort={port}\n");
        string command = $"\"{WinePrefix.WindowsPath(PublishedServer.Windows)}\" \"{WinePrefix.WindowsPath(file)}\"";
        WinePrefix wine = await launcher.GetWineAsync();
        await wine.RunAsync("sc", "create", "Coordination", "binPath=", command);

        for (int start = 1; start <= 2; start++)
        {
            await wine.RunAsync("net", "start", "Coordination");
            await using (CoordinationClient client = TestClient.Create($"127.0.0.1:{port}"))
            {
                await client.CreateAsync($"/start{start}");
                Assert.NotNull(await client.ExistsAsync("/start1"));
            }

            // Unlike Windows, Wine does not wait until the service has stopped.
            await wine.RunAsync("net", "stop", "Coordination");
            string state = "";
            await Eventually.HoldsAsync(
                async () => (state = await wine.RunAsync("sc", "query", "Coordination")).Contains("STOPPED", StringComparison.Ordinal), () => state);
        }

        Assert.True(Directory.Exists(directory.Combine("data/version-2")));
    }
}
