using static Coordination.Cli.Tests.Applications.SecuredServer;

namespace Coordination.Cli.Tests.Applications;

public sealed class IdentityChangeTests
{
    private const string Add = "app add orders --identity new.pem";
    private const string Remove = "app add orders --remove-identity CN=orders";
    private const string Read = "get /apps/orders/secrets/Password --tls-cert new.pem";

    [Fact]
    public async Task A_znode_that_admits_only_the_old_identity_is_named_until_the_advice_is_followed()
    {
        const string Named = "1 znode with its own ACL (/apps/orders/secrets)";
        await using SecuredServer server = await StartAsync();
        server.IssueByHand("CN=new", "new.pem");
        await server.SucceedAsync(
            "app add orders", "create /secrets --app orders", "acl set /secrets x509:CN=orders:r --app orders",
            "config set Password a --root /secrets --app orders", "config set Password b --root /secrets --app orders");

        (await server.ExpectAsync(Add, ExitCodes.Success, Named)).Expect(ExitCodes.Success, "coordination acl set");
        await server.ExpectAsync(Add, ExitCodes.Success, Named);
        await server.DenyAsync(Read);
        (await server.ExpectAsync(Remove, ExitCodes.Declined, Named)).Expect(ExitCodes.Declined, "coordination acl set");

        await server.SucceedAsync("acl set /apps/orders/secrets x509:CN=orders:r x509:CN=new:r");
        Assert.DoesNotContain("own ACL", (await server.SucceedAsync(Add)).Error, StringComparison.Ordinal);
        Assert.DoesNotContain("own ACL", (await server.SucceedAsync($"{Remove} --yes")).Error, StringComparison.Ordinal);
        Assert.Equal("b", (await server.SucceedAsync(Read)).Output);
    }

    [Fact]
    public async Task Znodes_that_are_public_closed_to_the_application_or_reset_are_not_named()
    {
        await using SecuredServer server = await StartAsync();
        server.IssueByHand("CN=new", "new.pem");
        await server.SucceedAsync(
            "app add orders", $"create /inherits {AsOrders}", $"create /creator --acl auth::cdrwa {AsOrders}",
            "create /public --app orders", "acl set /public x509:CN=orders:r world:anyone:r --app orders",
            "create /audit --app orders", "acl set /audit x509:CN=auditor:r --app orders");

        CommandResult result = await server.SucceedAsync($"{Add} --reset-acls --yes");

        Assert.DoesNotContain("own ACL", result.Error, StringComparison.Ordinal);
        Assert.DoesNotContain("own ACL", (await server.SucceedAsync($"{Remove} --yes")).Error, StringComparison.Ordinal);
    }
}
