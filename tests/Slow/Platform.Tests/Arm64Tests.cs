using Coordination.Client;
using Coordination.Testing;

namespace Coordination.Platform.Tests;

/// <summary>Runs the native arm64 server under QEMU, which checks its system calls but not its memory ordering.</summary>
public sealed class Arm64Tests
{
    private const string Qemu = "qemu-aarch64";
    private const string SystemRoot = "/usr/aarch64-linux-gnu";

    [Fact]
    public async Task An_ensemble_keeps_its_writes_and_sessions_when_its_leaders_and_then_all_members_are_killed()
    {
        await using ProcessEnsemble ensemble = await ProcessEnsemble.StartAsync(new()
        {
            Command = [Qemu, "-L", SystemRoot, "-E", $"LD_LIBRARY_PATH={PublishedServer.Arm64Libraries}", PublishedServer.Arm64],
            Configuration = new Dictionary<string, string> { ["snapCount"] = "50" },
        });
        await using CoordinationClient client = TestClient.Create(
            ensemble.ConnectionString, static options => options.Credentials.Add(CoordinationCredential.Digest("ann", "secret")));
        await client.CreateAsync("/items");
        SessionInfo session = client.Session;

        for (int round = 0; round < 3; round++)
        {
            await (await ensemble.ServesAsync()).KillAsync();
            await ensemble.ServesAsync();
            await client.SyncAsync("/items");
            await Task.WhenAll(Enumerable.Range(100 * round, 100).Select(item => client.CreateAsync($"/items/{item}").AsTask()));
            ensemble.StartAll();
        }

        await Task.WhenAll(ensemble.Members.Select(static member => member.KillAsync()));
        ensemble.StartAll();
        await ensemble.ServesAsync();

        await client.SyncAsync("/items");
        Assert.Equal(session.Id, client.Session.Id);
        foreach (MemberProcess member in ensemble.Members)
        {
            await using CoordinationClient reader = TestClient.Create(member.ConnectionString);
            Assert.Equal(300, await reader.CountDescendantsAsync("/items"));
        }
    }

    [Fact]
    public async Task Without_OpenSSL_the_server_names_the_library_and_does_not_start()
    {
        Assert.SkipWhen(File.Exists("/usr/lib/aarch64-linux-gnu/libssl.so.3"), "The server would find the system's libssl3:arm64.");
        using TempDirectory directory = new();

        ProcessResult result = await ProcessRunner.RunAsync(
            Qemu, ["-L", SystemRoot, PublishedServer.Arm64, "-DclientPort=0"], new() { WorkingDirectory = directory.Path });

        Assert.True(result.ExitCode == 2, result.Everything);
        Assert.Contains("libssl.so.3", result.Error, StringComparison.Ordinal);
        Assert.Empty(Directory.GetFileSystemEntries(directory.Path));
    }
}
