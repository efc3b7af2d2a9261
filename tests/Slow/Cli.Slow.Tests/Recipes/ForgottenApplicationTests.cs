using Coordination.Cli.Tests;
using Coordination.Cli.Tests.Applications;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Recipes;

/// <summary>Runs commands without <c>--app</c>. The command under the lock exits with 42.</summary>
public sealed class ForgottenApplicationTests
{
    [Fact]
    public async Task A_lock_outside_the_registered_applications_runs_only_with_its_path()
    {
        await using SecuredServer server = await StartAsync();

        (await LockAsync(server.Tool, "migrations")).Expect(ExitCodes.Usage, "pass --app with one of: billing, orders.");
        await server.ExpectAsync("stat /locks", ExitCodes.NotFound);
        Assert.Empty((await LockAsync(server.Tool, "/locks/migrations --path")).Expect(42).Error);
    }

    [Theory]
    [InlineData("migrations --app orders")]
    [InlineData($"migrations {SecuredServer.AsBilling}")]
    [InlineData("/apps/orders/locks/migrations --path")]
    [InlineData($"migrations {SecuredServer.AsApp}")]
    public async Task A_lock_inside_an_application_or_by_a_client_that_may_not_read_the_registry_causes_no_warning(string arguments)
    {
        await using SecuredServer server = await StartAsync();

        Assert.Empty((await LockAsync(server.Tool, arguments)).Expect(42).Error);
    }

    [Fact]
    public async Task On_Apache_the_tool_warns_only_about_what_it_may_read()
    {
        await using ApacheServer apache = await ApacheServer.StartAsync(new() { TickTime = 3000 });
        await using var client = TestClient.Create(apache.ConnectionString, clock: TimeProvider.System);
        await using var tool = new TestTool();
        tool.Variables["COORDINATION_SERVER"] = apache.ConnectionString;
        Assert.Empty((await LockAsync(tool, "migrations")).Expect(42).Error);

        await client.CreateOrSetAsync("/apps/:registry/orders", """{"root":"/apps/orders"}""");
        await client.CreateOrSetAsync("/apps/orders/leaders", "");
        (await LockAsync(tool, "migrations")).Expect(ExitCodes.Usage, "pass --app with one of: orders.");
        (await tool.RunAsync("leaders", "/leaders", "--failing")).Expect(ExitCodes.Success, "so pass --app orders.");
        await client.CreateCounter("/invoice").SetAsync(41);
        (await tool.RunAsync("set", "/invoice", "20270001")).Expect(ExitCodes.Conflict, "--int64");

        await client.CreateAsync("/closed", new byte[8], new() { Acl = [new(Permissions.Write, "world", "anyone")] });
        await tool.SucceedAsync("acl", "set", "/apps/:registry", "world:anyone:c");
        Assert.Empty((await tool.SucceedAsync("set", "/closed", "20270001")).Error);
        Assert.Empty((await LockAsync(tool, "migrations")).Expect(42).Error);
        Assert.Equal("No elections under /leaders.\nThe znode /leaders does not exist.\n", (await tool.SucceedAsync("leaders", "/leaders")).Error);
    }

    private static async Task<SecuredServer> StartAsync()
    {
        SecuredServer server = await SecuredServer.StartAsync();
        await server.SucceedAsync("app add orders", "app add billing");
        return server;
    }

    private static Task<CommandResult> LockAsync(TestTool tool, string arguments) =>
        tool.RunAsync(["lock", .. arguments.Split(' '), "--", "/bin/sh", "-c", "exit 42"]);
}
