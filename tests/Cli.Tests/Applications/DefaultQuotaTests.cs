using System.Text;
using System.Text.Json;
using Coordination.Cli.Applications;
using Coordination.Client;
using Coordination.Recipes.Doctor;
using Coordination.Server.Operations;

namespace Coordination.Cli.Tests.Applications;

public sealed class DefaultQuotaTests
{
    [Fact]
    public async Task Only_a_newly_created_root_gets_the_default_limit()
    {
        await using SecuredServer server = await SecuredServer.StartAsync();

        Assert.Contains("Its default limit is", (await server.SucceedAsync("app add orders")).Output, StringComparison.Ordinal);
        await server.SucceedAsync("quota rm /apps/orders", "app add orders", "create /apps/shop", "app add shop --yes", "app add billing --max-znodes 7");

        Assert.Equal(["/apps/billing 7/"], await QuotasAsync(server));
    }

    [Fact]
    public async Task The_default_limit_yields_to_a_quota_on_under_or_above_the_root()
    {
        await using SecuredServer server = await SecuredServer.StartAsync();
        await server.SucceedAsync("app add a", "app add b", "app add c", "create /apps/b/cache", "app add a --max-bytes 900");

        await server.ExpectAsync("quota set /apps/b/cache --count 5", ExitCodes.Success, "default limit of /apps/b no longer applies");
        await server.ExpectAsync("quota set /apps --count 500", ExitCodes.Conflict, "cannot be nested");
        Assert.Equal(["/apps/a /900", "/apps/b/cache 5/"], (await QuotasAsync(server))[..^1]);

        await server.SucceedAsync("quota rm /apps/a", "quota rm /apps/b/cache", "quota set /apps --count 500", "app add d");
        Assert.Equal(["/apps 500/"], await QuotasAsync(server));
    }

    [Fact]
    public async Task The_tool_warns_about_a_default_limit_only_when_writes_are_about_to_be_rejected()
    {
        // The tree may use 3 MiB, so the default limit is 1 MiB of data.
        await using SecuredServer server = await SecuredServer.StartAsync(memoryLimit: 24 << 20);
        await server.SucceedAsync("app add orders", "app add billing --max-znodes 70");
        await File.WriteAllTextAsync(server.PathOf("value"), new string('x', 300_000), Cancellation);
        static string Create(int number) => $"create /{number} --file value {SecuredServer.AsOrders}";
        async Task<string> FindingsAsync() => string.Join('\n',
            from finding in (await server.RunAsync("doctor --json")).Json.GetProperty("findings").EnumerateArray()
            where finding.GetProperty("check").GetString() == "quota"
            select string.Join(' ', finding.EnumerateObject().Select(static field => field.Value)));

        await server.SucceedAsync([.. Enumerable.Range(1, 5).Select(Create)]);
        Assert.Empty(await FindingsAsync());
        foreach (string list in (string[])["quota list", "app list"])
        {
            CommandResult listed = await server.ExpectAsync(list, ExitCodes.Success, "two-thirds full");
            Assert.Contains("orders", Assert.Single(listed.Lines, static line => line.Contains("(default)", StringComparison.Ordinal)), StringComparison.Ordinal);
        }

        await server.SucceedAsync(Create(6));
        Assert.Contains("'orders' is near its default limit", await FindingsAsync(), StringComparison.Ordinal);

        await server.SucceedAsync(Create(7));
        Assert.Contains("quota", (await server.RunAsync(Create(8))).Error, StringComparison.OrdinalIgnoreCase);
        Assert.Matches("^[^\n]*'orders' has reached its default limit[^\n]*locks keep working[^\n]*$", await FindingsAsync());
    }

    [Theory]
    [InlineData(100, 200, true)]
    [InlineData(200, 100, false)]
    public void The_warning_depends_on_the_limit_that_the_leader_reports(int onLeader, int onFollower, bool warns)
    {
        static EnsembleServer Server(ServerRole role, int limit) => new()
        {
            Address = $"{role}:2181",
            Role = role,
            Metrics = new Dictionary<string, string> { ["zk_a_application_znodes"] = "100", ["zk_a_application_znodes_limit"] = $"{limit}" },
        };

        EnsembleServer[] servers = [Server(ServerRole.Follower, onFollower), Server(ServerRole.Leader, onLeader)];

        Assert.Equal(warns, QuotaChecks.Run(new() { Servers = servers }).Any());
    }

    [Theory]
    [InlineData("count=-1,bytes=-1=;byteHardLimit=9;countHardLimit=5;defaultBytes=9;defaultCount=5", true)]
    [InlineData("count=-1,bytes=-1=;byteHardLimit=9;countHardLimit=6;defaultBytes=9;defaultCount=5", false)]
    [InlineData("count=-1,bytes=-1=;byteHardLimit=9;countHardLimit=5", false)]
    [InlineData("count=-1,bytes=-1", false)]
    public void A_limit_that_another_tool_has_set_or_changed_is_not_a_default(string text, bool expected) =>
        Assert.Equal(expected, DefaultQuota.Matches(QuotaText.Read(Encoding.UTF8.GetBytes(text))));

    private static async Task<string[]> QuotasAsync(SecuredServer server)
    {
        static JsonElement Limit(JsonElement quota, string kind) => quota.GetProperty(kind).GetProperty("limit");

        return [.. (await server.SucceedAsync("quota list --json")).Json.EnumerateArray()
            .Select(static quota => $"{quota.GetProperty("path")} {Limit(quota, "znodes")}/{Limit(quota, "bytes")}")];
    }
}
