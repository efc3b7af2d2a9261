using Coordination.Cli.Tests;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Ensembles;

public sealed class EnforcementTests
{
    [Fact]
    public async Task Access_changes_only_if_every_member_confirms_that_it_enforces_them()
    {
        await using var tool = new TestTool();
        string Ports() => string.Join(',', LoopbackPort.Free(3));
        CommandResult created = await tool.SucceedAsync(
            "init", "--client-port", Ports(), "--quorum-port", Ports(), "--election-port", Ports(), "--admin-port", Ports(), "--json");
        string[] servers = created.Json.GetProperty("connectionString").GetString()!.Split(',');
        string third = tool.Directory.Combine("ensemble/member-3/zoo.cfg");
        await File.WriteAllLinesAsync(third, (await File.ReadAllLinesAsync(third)).Where(static line => line != "coordination.inheritAcls=true"));
        await tool.SucceedAsync("cert", "renew", "member-1", "--directory", "ensemble");
        await tool.SucceedAsync("cert", "issue", "member-2", "--host", "127.0.0.1", "--directory", "ensemble", "--yes");
        RunningCommand[] members =
            [.. Enumerable.Range(1, 3).Select(id => tool.Start(["serve", $"ensemble/member-{id}/zoo.cfg", .. RelaxedTimeouts.Arguments]))];
        tool.Variables["COORDINATION_CONTEXT"] = "ensemble/context.json";
        await tool.WaitForMembersAsync(3);

        (await tool.RunAsync("app", "add", "orders", "--skip-unreachable")).Expect(ExitCodes.Rejected, $"{servers[2]} does not enforce");
        (await tool.RunAsync("app", "add", "orders", "--server", servers[0])).Expect(ExitCodes.Rejected, "member 2, 3");
        (await tool.RunAsync("cert", "revoke", "app", "--server", servers[0])).Expect(ExitCodes.Rejected, "member 2, 3");

        await members[2].InterruptAsync();
        await tool.WaitForMembersAsync(2);
        (await tool.RunAsync("app", "add", "orders")).Expect(ExitCodes.Rejected, "--skip-unreachable");
        (await tool.RunAsync("app", "add", "orders", "--skip-unreachable")).Expect(ExitCodes.Success, servers[2]);
        await tool.SucceedAsync("create", "/greeting", "--context", "ensemble/apps/orders/context.json");
    }
}
