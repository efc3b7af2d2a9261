using Coordination.Cli.Tests;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Servers;

public sealed class ServeProcessTests
{
    [Fact]
    public async Task Sigterm_stops_the_server_gracefully()
    {
        using var directory = new TempDirectory();
        await using RunningProcess server = RunningProcess.Start(
            ToolProgram.Executable, ["serve", "--port", "0"], new() { WorkingDirectory = directory.Path });
        await server.WaitForTextAsync("The development server is ready", TimeSpan.FromMinutes(2), TestContext.Current.CancellationToken);

        Assert.True(await server.StopAsync(TimeSpan.FromMinutes(2)));

        Assert.Equal((0, ""), (server.ExitCode, server.Error));
        Assert.True(Directory.Exists(directory.Combine("coordination-data/version-2")));
    }
}
