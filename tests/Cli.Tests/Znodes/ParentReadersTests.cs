using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Cli.Tests.Znodes;

public sealed class ParentReadersTests
{
    private const string Export = """{"znodes":[{"path":"/secrets/a/db","value":"hunter2"}]}""";

    [Theory]
    [InlineData("create /secrets/db hunter2", "", "/secrets/db")]
    [InlineData("create /secrets/db- hunter2 --sequential", "", "/secrets/db-0000000000")]
    [InlineData("create -p /secrets/a/b/db hunter2", "", "/secrets/a /secrets/a/b /secrets/a/b/db")]
    [InlineData("set /secrets/a/db hunter2 --create", "", "/secrets/a /secrets/a/db")]
    [InlineData("create /db hunter2", "/secrets", "/secrets/db")]
    [InlineData("create /db hunter2", "/secrets/a", "/secrets/a /secrets/a/db")]
    [InlineData("import -", "", "/secrets/a /secrets/a/db")]
    [InlineData("import - --no-acl", "", "/secrets/a /secrets/a/db")]
    public async Task New_znodes_get_a_copy_of_the_parents_ACL_unless_the_servers_inherit_it(string command, string chroot, string created)
    {
        foreach (bool inherits in (bool[])[false, true])
        {
            await using TestTool tool = await StartAsync("auth::cdrwa", inherits);
            string expected = inherits ? "world:anyone:cdrwa" : await AclAsync(tool, "/secrets");

            CommandResult result = await tool.WithInput(Export).SucceedAsync([.. command.Split(' '), "--server", tool.Server.ConnectionString + chroot]);

            Assert.All(
                result.Error.Split('\n', StringSplitOptions.RemoveEmptyEntries),
                static line => Assert.StartsWith("warning: The chroot /secrets/a does not exist.", line, StringComparison.Ordinal));
            foreach (string path in created.Split(' '))
            {
                await Assert.ThrowsAsync<AccessDeniedException>(async () => await tool.Client.TryGetAsync(path));
                Assert.Equal(expected, await AclAsync(tool, path));
            }
        }
    }

    [Fact]
    public async Task An_explicit_ACL_applies_to_the_znode_but_not_to_its_new_parents()
    {
        await using TestTool tool = await StartAsync("auth::cdrwa");

        await tool.SucceedAsync("create", "-p", "/secrets/a/notice", "hello", "--acl", "world:anyone:r");

        Assert.Equal("hello", (await tool.Client.TryGetAsync("/secrets/a/notice"))!.ReadText());
        Assert.Equal(await AclAsync(tool, "/secrets"), await AclAsync(tool, "/secrets/a"));
    }

    [Theory]
    [InlineData("auth::cr")]
    [InlineData("auth::c")]
    public async Task A_user_who_cannot_copy_the_ACL_must_name_one_unless_the_servers_inherit_it(string acl)
    {
        await using TestTool tool = await StartAsync(acl);
        await using TestTool inheriting = await StartAsync(acl, inherits: true);

        (await tool.RunAsync("create", "/secrets/db", "hunter2")).Expect(ExitCodes.AccessDenied, "--acl");
        (await tool.WithInput(Export).RunAsync("import", "-")).Expect(ExitCodes.AccessDenied, "--acl");

        await tool.SucceedAsync("create", "/secrets/db", "hunter2", "--acl", "auth::cdrwa");
        await inheriting.SucceedAsync("create", "/secrets/db", "hunter2");
    }

    [Theory]
    [InlineData("world:anyone:cdrwa")]
    [InlineData("world:anyone:cr")]
    [InlineData("world:anyone:cr,digest:bob:AAAAAAAAAAAAAAAAAAAAAAAAAAA=:a")]
    [InlineData("world:anyone:r,ip:127.0.0.1:cdrwa")]
    public async Task Under_a_public_parent_a_znode_is_open(string acl)
    {
        await using TestTool tool = await StartAsync(acl);

        await tool.SucceedAsync("create", "/secrets/a", "1");

        await tool.SucceedAsync("set", "/secrets/a", "2");
        Assert.Equal("world:anyone:cdrwa", await AclAsync(tool, "/secrets/a"));
    }

    [Theory]
    [InlineData("", "world:anyone:cdrwa")]
    [InlineData(""" "inherited":{"from":"/","readers":["world:anyone"]}, """, "ip:127.0.0.1:cdrwa")]
    public async Task A_znode_under_an_exported_ACL_keeps_the_readers_that_it_had_at_the_source(string inherited, string expected)
    {
        await using TestTool tool = await StartAsync("auth::cdrwa");
        string export = $$"""{ {{inherited}} "znodes":[{"path":"/app","acl":["ip:127.0.0.1:cdrwa"]},{"path":"/app/a","value":"1"}]}""";

        await tool.WithInput(export).SucceedAsync("import", "-");

        Assert.Equal(expected, await AclAsync(tool, "/app/a"));
    }

    [Fact]
    public async Task An_import_still_asks_if_the_parent_has_other_readers_than_the_source()
    {
        await using TestTool tool = await StartAsync("auth::cdrwa");
        string export = $$"""{"inherited":{"from":"/old","readers":["digest:bob"]},{{Export[1..]}}""";

        (await tool.WithInput(export).RunAsync("import", "-")).Expect(ExitCodes.Declined, "digest:ann could read /secrets/a/db");
    }

    private static async Task<TestTool> StartAsync(string acl, bool inherits = false)
    {
        TestTool tool = await TestTool.StartAsync(new() { Configure = options => options.Security.InheritAcls = inherits });
        (tool.Variables["COORDINATION_USER"], tool.Variables["COORDINATION_PASSWORD"]) = ("ann", "p");
        await tool.SucceedAsync("create", "/secrets", "--acl", acl);
        return tool;
    }

    private static async Task<string> AclAsync(TestTool tool, ZnodePath path)
    {
        await using CoordinationClient ann =
            TestClient.Create(tool.Server.ConnectionString, static options => options.Credentials.Add(CoordinationCredential.Digest("ann", "p")));
        return string.Join(',', (await ann.GetAclAsync(path)).Entries.Select(Cli.Applications.AclText.Format));
    }
}
