using System.Text;
using System.Text.Json;
using Coordination.Cli.Znodes;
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
