using System.Text.Json;
using Coordination.Cli.Tests;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Znodes;

/// <summary>Tests <c>du</c> and <c>quota</c> against Apache and Coordination servers, and checks that zkCli sees the same quotas.</summary>
public sealed class QuotaTests : IAsyncDisposable
{
    private static readonly ServerProcessOptions Enforcing = new()
    {
        SystemProperties = new Dictionary<string, string> { ["zookeeper.enforceQuota"] = "true" },
    };

    private readonly TestTool _tool = new();

    public ValueTask DisposeAsync() => _tool.DisposeAsync();

    [Theory]
    [InlineData(MemberKind.Current)]
    [InlineData(MemberKind.Apache)]
    public async Task Quotas_are_enforced_and_the_quota_command_interoperates_with_zkCli(MemberKind kind)
    {
        Peers.Require(Peer.Apache);
        await using ServerProcess server = await StartAsync(kind, Enforcing);
        await _tool.SucceedAsync("create", "-p", "/team/app/a", "12345");
        await _tool.SucceedAsync("create", "/other", "123");

        await _tool.SucceedAsync("quota", "set", "/team/app", "--count", "3");
        await _tool.SucceedAsync("quota", "set", "/team/app", "--bytes", "1 KiB", "--soft");
        await _tool.SucceedAsync("create", "/team/app/b");
        (await _tool.RunAsync("create", "/team/app/c")).Expect(ExitCodes.Rejected);
        (await _tool.RunAsync("quota", "set", "/team", "--count", "9")).Expect(ExitCodes.Conflict, "/team/app");
        (await _tool.RunAsync("quota", "set", "/team/app/a", "--count", "9")).Expect(ExitCodes.Conflict, "/team/app");
        string shell = await ZkCliAsync(server, "listquota /team/app", "setquota -B 100 /other");

        Assert.Matches("Output quota for /team/app count=-1,bytes=1024=.*countHardLimit=3", shell);
        Assert.Contains("Output stat for /team/app count=3,bytes=5", shell, StringComparison.Ordinal);
        Assert.Equal(["/other 1/ 3/100 hard", "/team/app 3/3 hard 5/1024 soft"], await ListAsync());
        Assert.Equal(["/team/app 3/3 hard 5/1024 soft"], await ListAsync("/team/app/a"));

        await _tool.SucceedAsync("quota", "rm", "/other");
        await ZkCliAsync(server, "delquota /team/app");
        Assert.Empty(await ListAsync());
        Assert.Empty((await _tool.SucceedAsync("ls", "/zookeeper/quota")).Lines);
        await _tool.SucceedAsync("create", "/team/app/c");
        (await _tool.RunAsync("quota", "rm", "/other")).Expect(ExitCodes.NotFound, "no quota");
    }

    [Theory]
    [InlineData(MemberKind.Current)]
    [InlineData(MemberKind.Apache)]
    public async Task Quota_commands_honor_the_chroot_and_the_ACL_of_the_quota_root(MemberKind kind)
    {
        await using ServerProcess server = await StartAsync(kind, Enforcing);
        _tool.Variables["COORDINATION_PASSWORD"] = "secret";
        await _tool.SucceedAsync("create", "-p", "/shop/orders");
        await _tool.SucceedAsync("acl", "set", "/zookeeper/quota", "auth::cdrwa", "world:anyone:r", "--user", "ann");
        _tool.Variables["COORDINATION_SERVER"] = $"{server.ConnectionString}/shop";

        (await _tool.RunAsync("quota", "set", "/", "--count", "2")).Expect(ExitCodes.AccessDenied, "/zookeeper/quota");
        await _tool.SucceedAsync("quota", "set", "/", "--count", "2", "--user", "ann");

        (await _tool.RunAsync("create", "/more")).Expect(ExitCodes.Rejected);
        (await _tool.RunAsync("quota", "set", "/", "--count", "100")).Expect(ExitCodes.AccessDenied);
        (await _tool.RunAsync("quota", "rm", "/")).Expect(ExitCodes.AccessDenied);
        Assert.Equal(["/shop 2/2 hard 0/"], await ListAsync());
        Assert.Equal(["orders"], (await _tool.SucceedAsync("ls", "/")).Lines);
        await _tool.SucceedAsync("quota", "rm", "/", "--user", "ann");
        Assert.Empty((await _tool.SucceedAsync("ls", "/zookeeper/quota", "--server", server.ConnectionString)).Lines);
    }

    [Fact]
    public async Task A_quota_that_would_have_no_effect_is_refused_or_reported()
    {
        await using ServerProcess server = await StartAsync(MemberKind.Current, new());
        await _tool.SucceedAsync("create", "-p", "/app/zookeeper_limits");

        (await _tool.RunAsync("quota", "set", "/", "--count", "5")).Expect(ExitCodes.Usage, "root");
        (await _tool.RunAsync("quota", "set", "/zookeeper/quota", "--count", "5")).Expect(ExitCodes.Usage, "server");
        (await _tool.RunAsync("quota", "set", "/app/zookeeper_limits", "--count", "5")).Expect(ExitCodes.Usage, "reserved");
        (await _tool.RunAsync("quota", "set", "/typo", "--count", "5")).Expect(ExitCodes.NotFound, "/typo");
        (await _tool.RunAsync("quota", "set", "/app")).Expect(ExitCodes.Usage, "--count");
        (await _tool.RunAsync("quota", "set", "/app", "--bytes", "1,5M")).Expect(ExitCodes.Usage, "such as");
        (await _tool.RunAsync("quota", "set", "/app", "--count", "1")).Expect(ExitCodes.Success, "enforceQuota").Expect(0, "already above");

        // The warning contains a znode path, so it must not be shown to an unauthenticated caller.
        await _tool.SucceedAsync("create", "/app/more");
        await Eventually.HoldsAsync(
            () => server.Process.Output.Contains("QuotaExceeded", StringComparison.Ordinal), () => server.Process.Output);
        Assert.DoesNotContain("QuotaExceeded", await server.SendCommandAsync("diag", Cancellation), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(MemberKind.Current)]
    [InlineData(MemberKind.Apache)]
    public async Task The_du_command_totals_each_subtree_and_reports_unreadable_znodes(MemberKind kind)
    {
        await using ServerProcess server = await StartAsync(kind, new());
        await _tool.SucceedAsync("create", "-p", "/app/a/x", "1");
        await _tool.SucceedAsync("create", "-p", "/app/b/x/y", "12345");
        await _tool.SucceedAsync("set", "/app", "12");

        Assert.Equal(["/app 6 8", "/app/b 3 5", "/app/a 2 1"], Sizes(await _tool.SucceedAsync("du", "/app", "--json")));
        Assert.Equal(
            ["/ 3 5", "/x 2 5", "/x/y 1 5"],
            Sizes(await _tool.SucceedAsync("du", "--depth", "5", "--json", "--server", $"{server.ConnectionString}/app/b")));
        await _tool.SucceedAsync("acl", "set", "/app/b/x", "world:anyone:a");
        Assert.Equal(3 + 1, (await _tool.RunAsync("du", "/app")).Expect(ExitCodes.AccessDenied, "/app/b/x").Lines.Length);
        (await _tool.RunAsync("du", "/missing")).Expect(ExitCodes.NotFound);
    }

    private static IEnumerable<string> Sizes(CommandResult result) => result.Json.EnumerateArray()
        .Select(static size => $"{size.GetProperty("path")} {size.GetProperty("znodes")} {size.GetProperty("bytes")}");

    private static async Task<string> ZkCliAsync(ServerProcess server, params string[] commands) => (await ProcessRunner.RunAsync(
        Peers.Java,
        [
            "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error", "-cp", Peers.ZooKeeperClassPath,
            "org.apache.zookeeper.ZooKeeperMain", "-server", server.ConnectionString,
        ],
        new ProcessOptions { Input = string.Join('\n', [.. commands, "quit", ""]) },
        Cancellation)).Everything;

    private async Task<ServerProcess> StartAsync(MemberKind kind, ServerProcessOptions options)
    {
        ServerProcess server = kind == MemberKind.Apache
            ? await ApacheServer.StartAsync(options, Cancellation)
            : await CoordinationProcess.StartAsync(options, Cancellation);
        _tool.Variables["COORDINATION_SERVER"] = server.ConnectionString;
        return server;
    }

    private async Task<string[]> ListAsync(params string[] path)
    {
        static string Describe(JsonElement limit) => $"{limit.GetProperty("used")}/{limit.GetProperty("limit")}"
            + (limit.GetProperty("limit").ValueKind == JsonValueKind.Null ? "" : limit.GetProperty("hard").GetBoolean() ? " hard" : " soft");

        return
        [
            .. (await _tool.SucceedAsync(["quota", "list", .. path, "--json"])).Json.EnumerateArray().Select(static quota =>
                $"{quota.GetProperty("path")} {Describe(quota.GetProperty("znodes"))} {Describe(quota.GetProperty("bytes"))}"),
        ];
    }
}
