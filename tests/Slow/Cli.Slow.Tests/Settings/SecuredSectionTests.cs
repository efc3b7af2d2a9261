using Coordination.Cli.Tests.Applications;

namespace Coordination.Cli.Slow.Tests.Settings;

public sealed class SecuredSectionTests
{
    [Fact]
    public async Task A_read_only_person_cannot_read_a_section_that_was_emptied_and_filled_again()
    {
        const string Ann = "--tls-cert ensemble/people/ann/ann.pem";
        const string Root = "/apps/orders/config";
        await using SecuredServer server = await SecuredServer.StartAsync();
        await server.SucceedAsync("app add orders", "config set Vat 21 --app orders", "config set Secrets:Db hunter1 --app orders");
        string readers = string.Join(' ', (await server.SucceedAsync("acl /apps/orders")).Lines);

        foreach (string command in (string[])
            [$"acl set {Root}/Secrets {readers}", "config rm Secrets:Db --app orders", "cert issue ann --read-only", "config set Secrets:New hunter2 --app orders"])
        {
            Assert.DoesNotContain("warning", (await server.SucceedAsync(command)).Error, StringComparison.Ordinal);
        }

        await server.SucceedAsync($"get {Root}/Vat {Ann}");
        await server.DenyAsync($"get {Root}/Secrets/New {Ann}");
        await server.ExpectAsync("config set Secrets:prod/db hunter3 --app orders", ExitCodes.Rejected, "Rename the key");
    }
}
