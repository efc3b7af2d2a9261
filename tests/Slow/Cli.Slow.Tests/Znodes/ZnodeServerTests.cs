using Coordination.Cli.Tests;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Znodes;

public sealed class ZnodeServerTests
{
    [Fact]
    public async Task The_znode_commands_work_with_Apache()
    {
        await using ApacheServer apache = await ApacheServer.StartAsync(new() { TickTime = 2000 });
        await using var tool = new TestTool();
        tool.Variables["COORDINATION_SERVER"] = apache.ConnectionString;
        tool.Variables["COORDINATION_PASSWORD"] = "secret";
        RunningCommand watch = tool.Start("watch", "-r", "/a b", "--count", "1");
        await watch.WaitForAsync("Watching");

        await tool.SucceedAsync("create", "-p", "/a b/日本", "AP8B", "--base64");
        Assert.Equal(["created /a b"], (await watch.WaitAsync()).Lines);
        await tool.SucceedAsync("set", "/a b", "text", "--if-version", "0");
        Assert.Equal(["/a b/n-0000000001"], (await tool.SucceedAsync("create", "/a b/n-", "--sequential")).Lines);
        await tool.SucceedAsync("acl", "set", "-ry", "/a b", "auth::cdrwa", "world:anyone:r", "--user", "ann");
        await tool.SucceedAsync("export", "/a b", "-o", "a.json", "--user", "ann");
        await tool.SucceedAsync("import", "a.json", "--to", "/copy", "--user", "ann");

        Assert.Equal([0, 255, 1], (await tool.SucceedAsync("get", "/copy/日本")).Bytes);
        Assert.Equal(["/copy = text", "├── n-0000000001", "└── 日本 = (binary, 3 B)"], (await tool.SucceedAsync("tree", "/copy", "-v")).Lines);
        Assert.Equal(["/a b", "/copy"], (await tool.SucceedAsync("find", "/", "--value", "text")).Lines);
        Assert.Equal(["digest:ann:x:cdrwa", "world:anyone:r"], (await tool.SucceedAsync("acl", "/copy")).Lines);
        Assert.Contains("numChildren     2", (await tool.SucceedAsync("stat", "/copy")).Lines);
        (await tool.RunAsync("rm", "-ry", "/copy")).Expect(ExitCodes.AccessDenied);
        await tool.SucceedAsync("rm", "-ry", "/copy", "/a b", "--user", "ann");
        await CopyAndDeleteAsync(tool, 2000);
    }

    [Fact]
    public async Task A_subtree_that_needs_many_transactions_is_imported_exported_and_deleted()
    {
        await using TestTool tool = await TestTool.StartAsync();

        await CopyAndDeleteAsync(tool, 20_000);
    }

    private static async Task CopyAndDeleteAsync(TestTool tool, int count)
    {
        // The total size of the znode values exceeds the request size limit.
        string value = new('v', 2_000_000 / count);
        IEnumerable<string> znodes = Enumerable.Range(0, count).Select(i => $$"""{"path":"/big/{{i % 10}}/{{i}}","value":"{{value}}"}""");

        CommandResult imported = await tool.WithInput($"{{\"znodes\":[{string.Join(',', znodes)}]}}").SucceedAsync("import", "-", "--json");
        CommandResult exported = await tool.SucceedAsync("export", "/big");
        CommandResult deleted = await tool.SucceedAsync("rm", "-ry", "/big", "--json");

        Assert.Equal(count + 11, imported.Json.GetProperty("created").GetInt32());
        Assert.Equal(count + 11, exported.Json.GetProperty("znodes").GetArrayLength());
        Assert.Equal(count + 11, deleted.Json.GetProperty("deleted").GetInt32());
        Assert.Equal(["zookeeper"], (await tool.SucceedAsync("ls")).Lines);
    }
}
