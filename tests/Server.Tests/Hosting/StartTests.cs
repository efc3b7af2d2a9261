using System.Diagnostics;
using Coordination.Protocol;
using Coordination.Server.Storage;
using Coordination.Server.Tests.Runtime.Persistence;
using Coordination.Testing;

namespace Coordination.Server.Tests.Hosting;

public sealed class StartTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Canceling_server_startup_aborts_log_recovery_and_releases_the_data_directory()
    {
        CoordinationServerOptions options = TestServer.Options(_directory.Path);
        await using (TestServer first = await TestServer.StartAsync(options))
        {
            using RawClient client = await first.ConnectAsync();
            for (int i = 0; i < 20; i++)
                Assert.Equal(ErrorCode.Ok, (await client.CreateAsync($"/{i}", new byte[100_000])).Header.Error);
        }

        using CancellationTokenSource given = new();
        int after = 0;
        FailingDisk disk = new()
        {
            Reading = path =>
            {
                if (given.IsCancellationRequested)
                    Interlocked.Increment(ref after);
                else if (Path.GetFileName(path).StartsWith("log.", StringComparison.Ordinal))
                    given.Cancel();
            },
        };
        Server.Hosting.ServerEnvironment environment = new() { Disk = disk };
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Server.Hosting.ServerHost.StartAsync(options, environment, given.Token));
        Assert.Equal(0, after);

        await using TestServer second = await TestServer.StartAsync(options);
        using RawClient other = await second.ConnectAsync();
        Assert.Equal(100_000, (await other.ReadAsync("/19"))!.Length);
    }

    [Fact]
    public async Task Symbolic_link_in_place_of_the_lock_file_is_not_followed()
    {
        PlatformFeatures.RequireSymbolicLinks();
        string target = _directory.Combine("of-somebody-else");
        await File.WriteAllTextAsync(target, "precious", TestContext.Current.CancellationToken);
        string data = _directory.Combine("data");
        Directory.CreateDirectory(data);
        File.CreateSymbolicLink(Path.Combine(data, "coordination.lock"), target);

        DataDirectoryException rejection = await Assert.ThrowsAsync<DataDirectoryException>(() => TestServer.StartAsync(TestServer.Options(data)));
        Assert.Contains("coordination.lock", rejection.Message, StringComparison.Ordinal);
        Assert.Equal("precious", await File.ReadAllTextAsync(target, TestContext.Current.CancellationToken));
    }

    [Fact]
    public async Task Unknown_command_in_the_whitelist_is_logged_at_startup()
    {
        CoordinationServerOptions options = TestServer.Options(_directory.Path);
        options.FourLetterWords = new HashSet<string> { "ruok", "rouk", "status", "*" };
        await using TestServer server = await TestServer.StartAsync(options);
        string[] output = [.. server.Log.Where(static line => line.Contains("4lw.commands.whitelist", StringComparison.Ordinal))];
        Assert.Equal(2, output.Length);
        Assert.Contains("'rouk'", output[0], StringComparison.Ordinal);
        Assert.Contains("'status'", output[1], StringComparison.Ordinal);
    }
}
