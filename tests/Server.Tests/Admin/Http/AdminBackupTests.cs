using System.Net;
using Coordination.Protocol;
using Coordination.Server.Tests.Hosting;
using Coordination.Testing;

namespace Coordination.Server.Tests.Admin.Http;

public sealed class AdminBackupTests : IDisposable
{
    private const string Super = "digest super:pw";

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task A_downloaded_snapshot_restores_another_server()
    {
        await using TestServer source = await TestServer.StartAsync(Options("source"));
        await using TestServer target = await TestServer.StartAsync(Options("target"));
        using RawClient writer = await source.ConnectAsync();
        long zxid = (await writer.CreateAsync("/a", [1, 2])).Header.Zxid;

        HttpReply snapshot = await source.Host.GetAsync("/commands/snapshot", Super);
        Assert.Equal(($"0x{zxid:x}", $"{snapshot.Body.Length}"), (snapshot.Headers["last_zxid"], snapshot.Headers["snapshot_size"]));
        Assert.Equal($"{zxid:x}", (await source.Host.GetAsync("/commands/lsnp")).Json.GetProperty("zxid").GetString());

        // A failed restore does not count toward the rate limit.
        HttpReply half = await target.Host.PostAsync("/commands/restore", Super, snapshot.Body[..(snapshot.Body.Length / 2)]);
        HttpReply whole = await target.Host.PostAsync("/commands/restore", Super, snapshot.Body);
        Assert.Equal((HttpStatusCode.BadRequest, HttpStatusCode.OK), (half.Status, whole.Status));
        Assert.True(whole.Json.GetProperty("last_zxid").GetInt64() >= zxid);
        Assert.Equal([1, 2], await target.Host.QueryAsync(static server => server.State.Tree.Find("/a")!.Value.Data.Span.ToArray()));
    }

    [Fact]
    public async Task Repeated_snapshot_command_returns_429_and_a_disabled_restore_command_returns_503()
    {
        CoordinationServerOptions options = Options("server");
        options.Admin.AllowRestore = false;
        await using TestServer server = await TestServer.StartAsync(options);

        Assert.Null((await server.Host.GetAsync("/commands/snap?streaming=false", Super)).Error);
        HttpReply again = await server.Host.GetAsync("/commands/snap", Super);
        Assert.Equal((HttpStatusCode.TooManyRequests, true), (again.Status, again.Headers.ContainsKey("Retry-After")));
        HttpReply restore = await server.Host.PostAsync("/commands/restore", Super, []);
        Assert.Equal((HttpStatusCode.ServiceUnavailable, "This command is disabled (admin.restore.enabled)"), (restore.Status, restore.Error));
    }

    private CoordinationServerOptions Options(string name)
    {
        CoordinationServerOptions options = HttpProbe.Options(Path.Combine(_directory.Path, name));
        options.Security.SuperDigest = DigestIdentity.Create("super", "pw");
        return options;
    }
}
