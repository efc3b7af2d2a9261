using System.Net;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests;

/// <summary>Tests data directories that Apache's server wrote with less common settings.</summary>
public sealed class InheritedDirectoryTests
{
    private const int Znodes = 40;

    [Fact]
    public async Task Apaches_Snappy_snapshot_is_loaded_when_dataLogDir_is_a_symlink_to_dataDir()
    {
        using TempDirectory home = new();
        string data = home.Combine("data");
        await using (ApacheServer apache = await ApacheServer.StartAsync(Options(data, "snapshot.compression.method", "snappy"), Cancellation))
        {
            await FillAsync(apache);

            // Every start writes a snapshot.
            await apache.RestartAsync(Cancellation);
        }

        // Without the logs, all znodes must come from the snapshot.
        Delete(data, "log.*");
        Assert.All(Directory.GetFiles(Path.Combine(data, "version-2")), static file => Assert.EndsWith(".snappy", file, StringComparison.Ordinal));
        Directory.CreateSymbolicLink(home.Combine("link"), "data");
        await using CoordinationProcess own = await CoordinationProcess.StartAsync(Options(data, "dataLogDir", home.Combine("link")), Cancellation);
        await AssertFilledAsync(own);
    }

    [Fact]
    public async Task Log_without_a_snapshot_is_replayed_only_if_snapshot_trust_empty_is_set()
    {
        using TempDirectory data = new();
        await using (ApacheServer apache = await ApacheServer.StartAsync(new ServerProcessOptions { DataDirectory = data.Path }, Cancellation))
            await FillAsync(apache);
        Delete(data.Path, "snapshot.*");

        InvalidOperationException rejection = await Assert.ThrowsAsync<InvalidOperationException>(async () =>
        {
            await using CoordinationProcess server = await CoordinationProcess.StartAsync(Options(data.Path, "snapshot.trust.empty", "false"), Cancellation);
        });
        Assert.Contains("snapshot.trust.empty=true", rejection.Message, StringComparison.Ordinal);

        // A start with snapshot.trust.empty writes a snapshot, so the next start does not need the setting.
        foreach (string trusts in (string[])["true", "false"])
        {
            await using CoordinationProcess own = await CoordinationProcess.StartAsync(Options(data.Path, "snapshot.trust.empty", trusts), Cancellation);
            await AssertFilledAsync(own);
        }
    }

    private static ServerProcessOptions Options(string data, string key, string value) =>
        new() { DataDirectory = data, Configuration = new Dictionary<string, string> { [key] = value } };

    private static void Delete(string data, string pattern) =>
        Array.ForEach(Directory.GetFiles(Path.Combine(data, "version-2"), pattern), File.Delete);

    /// <summary>Returns half random bytes and half zeros, so that Snappy writes many blocks with both literals and copies.</summary>
    private static byte[] Content(int number)
    {
        byte[] content = new byte[10_000];
        new Random(number).NextBytes(content.AsSpan(0, 5_000));
        return content;
    }

    private static async Task FillAsync(ServerProcess server)
    {
        using RawClient client = await RawClient.ConnectAsync(new IPEndPoint(IPAddress.Loopback, server.Port), 60_000);
        for (int i = 0; i < Znodes; i++)
        {
            RawReply reply = await client.CallAsync(OpCode.Create, new CreateRequest($"/n{i}", Content(i), Acl.Open, CreateMode.Persistent));
            Assert.Equal(ErrorCode.Ok, reply.Header.Error);
        }
    }

    private static async Task AssertFilledAsync(ServerProcess server)
    {
        using RawClient client = await RawClient.ConnectAsync(new IPEndPoint(IPAddress.Loopback, server.Port), 60_000);
        for (int i = 0; i < Znodes; i++)
            Assert.Equal(Content(i), (await client.CallAsync(OpCode.GetData, new GetDataRequest($"/n{i}", false))).As<GetDataResponse>().Data);
    }
}
