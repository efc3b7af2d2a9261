using System.Text;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Cli.Tests.Znodes;

public sealed class TransferTests
{
    private const string Edited =
        "// Edited by hand.\r\n{ \"version\": 1.0, \"znodes\": [\r\n  { \"path\": \"/a/grüß\", \"value\": \"€5\" }, /* last */\r\n] }\r\n";

    [Fact]
    public async Task An_export_is_human_readable_and_importing_it_restores_the_values_and_ACLs()
    {
        await using TestTool tool = await TestTool.StartAsync();
        await tool.Client.CreateAsync("/a", "grüß <b>\u202e"u8.ToArray());
        await tool.Client.CreateAsync("/a/bin", new byte[] { 0, 255, 1 });
        await tool.Client.CreateAsync("/a/marked", "\ufeffx\r\n"u8.ToArray());
        await tool.Client.CreateAsync("/a/largest");
        await tool.Client.SetAsync("/a/largest", Encoding.ASCII.GetBytes(new string('x', 1048575 - 20 - "/a/largest".Length)));
        await tool.Client.CreateAsync("/a/live", options: new() { Kind = CreateKind.Ephemeral });
        await tool.Client.SetAclAsync("/a", Acl.ReadOnly);

        (await tool.RunAsync("export", "/a", "-o", "a.json")).Expect(ExitCodes.Success, "1 ephemeral znode");
        await tool.SucceedAsync("import", "a.json", "--to", "/b");

        string export = await File.ReadAllTextAsync(tool.Directory.Combine("a.json"));
        Assert.Contains("""{"path":"/a","value":"grüß <b>\u202e","acl":["world:anyone:r"]}""", export, StringComparison.Ordinal);
        Assert.Equal(export.Replace("\"/a", "\"/b", StringComparison.Ordinal), (await tool.SucceedAsync("export", "/b")).Output);
        Assert.Equal([0, 255, 1], (await tool.SucceedAsync("get", "/b/bin")).Bytes);
        (await tool.RunAsync("export", "/b", "-o", "a.json")).Expect(ExitCodes.Conflict, "--overwrite");
        (await tool.RunAsync("import", "a.json", "--to", "/longer")).Expect(ExitCodes.Usage, "Nothing was imported");
    }

    [Fact]
    public async Task An_import_overwrites_only_with_the_overwrite_option()
    {
        await using TestTool tool = await TestTool.StartAsync();
        await tool.SucceedAsync("create", "-p", "/a/kept", "old");
        await tool.SucceedAsync("create", "/a/lost", "old");
        string export = (await tool.SucceedAsync("export", "/")).Output;
        await tool.SucceedAsync("set", "/a/kept", "new");
        await tool.SucceedAsync("rm", "/a/lost");

        (await tool.WithInput(export).RunAsync("import", "-")).Expect(ExitCodes.Conflict, "/a/kept");
        Assert.Contains("update /a/kept", (await tool.WithInput(export).SucceedAsync("import", "-", "--overwrite", "--dry-run")).Lines);
        Assert.Equal(["/a", "└── kept = new"], (await tool.SucceedAsync("tree", "/a", "-v")).Lines);
        await tool.WithInput(export).SucceedAsync("import", "-", "--skip-existing");
        Assert.Equal(["/a", "├── kept = new", "└── lost = old"], (await tool.SucceedAsync("tree", "/a", "-v")).Lines);
        await tool.WithInput(export).SucceedAsync("import", "-", "--overwrite");
        Assert.Equal(export, (await tool.SucceedAsync("export")).Output);
    }

    [Theory]
    [InlineData(65001, true)]
    [InlineData(1200, true)]
    [InlineData(1201, true)]
    [InlineData(12000, true)]
    [InlineData(65001, false)]
    public async Task An_import_accepts_files_with_comments_and_in_common_encodings(int codePage, bool withMark)
    {
        await using TestTool tool = await TestTool.StartAsync();
        var encoding = Encoding.GetEncoding(codePage);
        await File.WriteAllBytesAsync(tool.Directory.Combine("a.json"), encoding.GetBytes((withMark ? "\ufeff" : "") + Edited));

        await tool.SucceedAsync("import", "a.json");

        Assert.Equal("€5", (await tool.SucceedAsync("get", "/a/grüß")).Output);
    }

    [Theory]
    [InlineData("", "is empty")]
    [InlineData("""{"znodes":[{"path":"/a"},""", "line 1")]
    [InlineData("""{"Logging":{}}""", "config import")]
    [InlineData("""{"version":2,"znodes":[]}""", "format version")]
    [InlineData("""{"znodes":[{"path":"/a"},{"path":"/a"}]}""", "twice")]
    [InlineData("""{"znodes":[{"path":"/a"},{"path":"b"}]}""", "znode 2")]
    [InlineData("""{"znodes":[{"path":"/a","vaule":"1"}]}""", "vaule")]
    [InlineData("""{"znodes":[{"path":"/a","value":1}]}""", "double quotes")]
    [InlineData("""{"znodes":[{"path":"/a","value":"\ud800"}]}""", "valid text")]
    [InlineData("""{"znodes":[{"path":"/a","base64":"?"}]}""", "Base64")]
    [InlineData("""{"znodes":[{"path":"/a","acl":["digest:ann:x:r"]}]}""", "--no-acl")]
    [InlineData("""{"znodes":[{"path":"/zookeeper/a"}]}""", "belongs to the server")]
    public async Task An_invalid_export_is_refused_before_the_tool_connects(string content, string message)
    {
        await using var tool = new TestTool();
        tool.Variables["COORDINATION_SERVER"] = $"127.0.0.1:{Testing.LoopbackPort.Free()}";

        (await tool.WithInput(content).RunAsync("import", "-")).Expect(ExitCodes.Usage, message);
    }
}
