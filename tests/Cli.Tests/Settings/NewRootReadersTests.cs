using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Cli.Tests.Settings;

/// <summary>The znodes that the dashboard creates, new configuration roots and restored subtrees, under a protected znode.</summary>
public sealed class NewRootReadersTests
{
    [Theory]
    [InlineData("/secrets/db", "/secrets/db")]
    [InlineData("/secrets/a/b/db", "/secrets/a")]
    [InlineData("/config/db", "/config")]
    [InlineData("config set Db hunter2 --root /secrets/app", "/secrets/app")]
    [InlineData("config set Db hunter2 --root /secrets/a/app", "/secrets/a")]
    public async Task A_new_znode_has_its_parents_readers(string change, string first)
    {
        foreach (bool inherits in (bool[])[false, true])
        {
            await using TestTool server = await TestTool.StartAsync(new() { Configure = options => options.Security.InheritAcls = inherits });
            await using var root = new ProtectedRoot(server.Server.ConnectionString, clock: null, WriterKind.Dashboard);
            await root.Ann.CreateAsync("/secrets", default, new() { Acl = Acl.Creator });
            if (first == "/config")
                await root.Ann.SetAclAsync("/", Acl.Creator);

            if (change is ['/', ..])
                Assert.Equal(new(false, ""), await root.PostAsync("save", new { path = change, text = "hunter2" }));
            else
                await root.Tool.SucceedAsync(change.Split(' '));

            Assert.Empty(await root.FindLeaksAsync());
            Assert.Equal(inherits ? Acl.Open : (await root.Ann.GetAclAsync("/secrets")).Entries, (await root.Ann.GetAclAsync(first)).Entries);
        }
    }

    [Fact]
    public async Task A_subtree_has_the_readers_of_its_new_parent_unless_it_is_restored_in_place()
    {
        await using TestTool tool = await TestTool.StartAsync();
        (tool.Variables["COORDINATION_USER"], tool.Variables["COORDINATION_PASSWORD"]) = ("ann", "p");
        await tool.SucceedAsync("create", "-p", "/secrets/old/db", "hunter2");
        await tool.SucceedAsync("acl", "set", "/secrets", "auth::cdrwa", "--yes");
        string[] restore = ["restore", tool.Server.DataDirectory, "--subtree", "/secrets/old"];

        await tool.SucceedAsync([.. restore, "--into", "/secrets/copy"]);
        await tool.SucceedAsync([.. restore, "--overwrite"]);

        await Assert.ThrowsAsync<AccessDeniedException>(async () => await tool.Client.TryGetAsync("/secrets/copy/db"));
        Assert.Equal("hunter2", (await tool.Client.TryGetAsync("/secrets/old/db"))!.ReadText());
    }
}
