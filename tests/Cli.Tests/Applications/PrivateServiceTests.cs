using static Coordination.Cli.Tests.Applications.SecuredServer;

namespace Coordination.Cli.Tests.Applications;

/// <summary>An instance whose shared registration is denied keeps its copy in the application's root, where other applications do not look.</summary>
public sealed class PrivateServiceTests
{
    [Fact]
    public async Task An_instance_that_other_applications_cannot_find_is_listed_as_private()
    {
        await using SecuredServer server = await StartAsync();
        await server.SucceedAsync($"create -p /shop/services/carts/c1 {Instance("carts")}");
        Assert.DoesNotContain("private", (await server.SucceedAsync("services")).Output, StringComparison.Ordinal);

        await server.SucceedAsync(
            "rm -r /shop --yes", "app add orders --yes", $"create -p /services/stock/s1 {Instance("stock")} {AsOrders}",
            $"create -p /services/orders/o1 {Instance("orders")} {AsOrders}", $"create /apps/:services/orders/o1 {Instance("orders")}",
            $"create /services/orders/o2 {Instance("orders")} {AsOrders}");

        foreach (string options in (string[])["", " --app orders", $" {AsOrders}", " /apps"])
        {
            Assert.Collection(
                (await server.SucceedAsync($"services{options}")).Lines.Skip(1),
                static row => Assert.Matches(@"^orders +o1 +\S+ +up +\d", row),
                static row => Assert.Matches(@"^orders +o2 +\S+ +up \(private\) +\d", row),
                static row => Assert.Matches(@"^stock +s1 +\S+ +up \(private\) +\d", row));
            CommandResult result = await server.SucceedAsync($"services --json{options}");
            Assert.Equal([false, true, true], result.Json.EnumerateArray().Select(static service => service.GetProperty("private").GetBoolean()));
        }

        static string Instance(string name) => $$"""{"name":"{{name}}","id":"i","address":"h","port":81,"registrationTimeUTC":1}""";
    }
}
