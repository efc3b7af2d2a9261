using System.Text;
using Coordination.Cli.Znodes;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Cli.Tests.Znodes;

public sealed class WriteTests
{
    [Fact]
    public async Task Values_arrive_unchanged_from_arguments_files_and_pipes()
    {
        await using TestTool tool = await TestTool.StartAsync();
        byte[] binary = [.. Enumerable.Range(0, 256).Select(static b => (byte)b)];
        await File.WriteAllBytesAsync(tool.Directory.Combine("value.bin"), binary);
        await tool.SucceedAsync("create", "-p", "/a b/ü", "--file", "value.bin");
        Assert.Equal(binary, (await tool.SucceedAsync("get", "/a b/ü")).Bytes);
        Assert.Equal(binary, (await tool.SucceedAsync("get", "/a b/ü", "--json")).Json.GetProperty("base64").GetBytesFromBase64());

        foreach (string value in new[] { "@value.bin", "", "-5", "[red]x", "a=b:c", "/h", "true", "set", "😀" })
        {
            await tool.SucceedAsync("set", "/a b", value);
            Assert.Equal(value, (await tool.SucceedAsync("get", "/a b")).Output);
        }

        await tool.SucceedAsync("set", "/a b", "--", "-hello");
        (await tool.RunAsync("set", "/a b", "-hello")).Expect(ExitCodes.Usage, "Unknown option -hello");
        (await tool.RunAsync("set", "/a b")).Expect(ExitCodes.Usage, "value is missing");
        (await tool.RunAsync("set", "/a b", "two", "words")).Expect(ExitCodes.Usage, "Quote");
        Assert.Equal("-hello", (await tool.SucceedAsync("get", "/a b")).Output);
        await tool.WithInput("piped\n").SucceedAsync("set", "/a b");
        Assert.Equal("piped\n"u8.ToArray(), (await tool.SucceedAsync("get", "/a b")).Bytes);
    }

    [Fact]
    public async Task A_UTF16_file_is_converted_only_with_the_text_option()
    {
        await using TestTool tool = await TestTool.StartAsync();
        await File.WriteAllTextAsync(tool.Directory.Combine("v.txt"), "grüß", Encoding.Unicode);

        (await tool.RunAsync("create", "/v", "--file", "v.txt")).Expect(ExitCodes.Success, "--text");
        await tool.SucceedAsync("set", "/v", "--file", "v.txt", "--text");

        Assert.Equal("grüß", (await tool.SucceedAsync("get", "/v")).Output);
    }

    [Fact]
    public async Task Each_rejected_write_returns_the_matching_exit_code_and_changes_nothing()
    {
        await using TestTool tool = await TestTool.StartAsync();
        await tool.SucceedAsync("set", "/a/b", "1", "--create");
        await File.WriteAllBytesAsync(tool.Directory.Combine("huge"), new byte[2 << 20]);
        await File.WriteAllBytesAsync(tool.Directory.Combine("tight"), new byte[1048570]);

        (await tool.RunAsync("create", "/a/b")).Expect(ExitCodes.Conflict, "already exists");
        (await tool.RunAsync("create", "/x/y")).Expect(ExitCodes.NotFound, "--parents");
        (await tool.RunAsync("create", "/a/", "--sequential")).Expect(ExitCodes.Usage, "prefix");
        (await tool.RunAsync("create", "/😀")).Expect(ExitCodes.Usage, "not a valid znode path");
        (await tool.RunAsync("set", "/x", "1")).Expect(ExitCodes.NotFound, "--create");
        (await tool.RunAsync("set", "/a/b", "2", "--if-version", "7")).Expect(ExitCodes.Conflict);
        (await tool.RunAsync("set", "/a/b", "--file", "huge")).Expect(ExitCodes.Usage, "limit");
        (await tool.RunAsync("set", "/a/b", "--file", "tight")).Expect(ExitCodes.Rejected, "--max-request-size");
        (await tool.RunAsync("set", "/a/b", "--file", "none")).Expect(ExitCodes.Usage, "does not exist");
        (await tool.RunAsync("rm", "/a")).Expect(ExitCodes.Conflict, "--recursive");
        (await tool.RunAsync("rm", "/x")).Expect(ExitCodes.NotFound);
        foreach (string path in new[] { "", "/", "/a/..", "/zookeeper", "/zookeeper/", "//zookeeper/quota" })
            (await tool.RunAsync("rm", "-ry", path)).Expect(ExitCodes.Usage);

        Assert.Equal("1", (await tool.SucceedAsync("get", "/a/b")).Output);
    }

    [Theory]
    [InlineData(FrameDirection.ToServer)]
    [InlineData(FrameDirection.ToClient)]
    public async Task A_recursive_delete_repeats_a_lost_request_but_spares_a_subtree_recreated_after_a_lost_reply(FrameDirection lost)
    {
        await using TestTool tool = await TestTool.StartAsync();
        await tool.SucceedAsync("create", "-p", "/a/old");
        await using var proxy = FaultProxy.Start(tool.Server.ConnectionString);
        var cut = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        bool isSent = false;
        proxy.Filter = frame =>
        {
            var reader = new JuteReader(frame.Body.Span);
            if (frame.Direction == FrameDirection.ToServer && RequestHeader.Read(ref reader).Type == OpCode.Multi)
                isSent = true;
            if (!isSent || frame.Direction != lost || cut.Task.IsCompleted)
                return FrameVerdict.Forward;

            proxy.RefusesConnections = true;
            cut.SetResult();
            return FrameVerdict.Cut;
        };

        RunningCommand removing = tool.Start("rm", "-ry", "/a", "--server", proxy.ConnectionString);
        await cut.Task.WaitAsync(Hang.Limit);
        await tool.SucceedAsync("create", "-p", "/a/new");
        proxy.RefusesConnections = false;

        (await removing.WaitAsync()).Expect(ExitCodes.Success);
        Assert.Equal(lost == FrameDirection.ToClient, await tool.Client.ExistsAsync("/a/new") is not null);
    }

    [Fact]
    public async Task A_recursive_delete_shows_the_size_of_the_subtree_and_asks_for_confirmation()
    {
        await using TestTool tool = await TestTool.StartAsync();
        await tool.SucceedAsync("create", "-p", "/a/b/c", "12345");
        await tool.Client.CreateAsync("/a/e", options: new() { Kind = CreateKind.Ephemeral });
        await tool.Client.CreateAsync("/ab");

        (await tool.WithInput("y\n").RunAsync("rm", "-r", "/a")).Expect(ExitCodes.Declined, "4 znodes (5 B, 1 ephemeral");
        tool.IsTerminal = true;
        (await tool.WithInput("\n").RunAsync("rm", "-r", "/a")).Expect(ExitCodes.Declined, "[y/N]");
        Assert.Equal(3, await tool.Client.CountDescendantsAsync("/a"));
        Assert.Equal("Deleted 4 znodes (5 B).\n", (await tool.WithInput("y\n").SucceedAsync("rm", "-r", "/a")).Output);

        Assert.Equal(["ab", "zookeeper"], (await tool.SucceedAsync("ls")).Lines);
        await tool.SucceedAsync("rm", "-ry", "--if-exists", "/a");
    }

    [Fact]
    public async Task The_name_zookeeper_is_not_reserved_under_a_chroot()
    {
        await using TestTool tool = await TestTool.StartAsync();
        await tool.SucceedAsync("create", "-p", "/app/zookeeper/x");

        await tool.SucceedAsync("rm", "-ry", "/zookeeper", "--server", tool.Server.ConnectionString + "/app");
        (await tool.RunAsync("rm", "-ry", "/quota", "--server", tool.Server.ConnectionString + "/zookeeper")).Expect(ExitCodes.Usage);

        Assert.Empty((await tool.SucceedAsync("ls", "/app")).Lines);
    }

    [Fact]
    public async Task A_batch_skips_the_rejected_writes_and_applies_the_others()
    {
        await using TestTool tool = await TestTool.StartAsync();
        var creator = new BatchWriter(tool.Client);
        await creator.WriteAsync([.. Enumerable.Range(0, 20).Where(static i => i % 7 != 3).Select(static i => Write(WriteKind.Create, i))], default);
        var deleter = new BatchWriter(tool.Client) { CanSkip = static (_, error) => error == ErrorCode.NoNode };

        await deleter.WriteAsync([.. Enumerable.Range(0, 20).Select(static i => Write(WriteKind.Delete, i))], default);

        Assert.Equal((17, 17), (creator.Applied, deleter.Applied));
        Assert.Equal(["zookeeper"], (await tool.SucceedAsync("ls")).Lines);

        static BatchedWrite Write(WriteKind kind, int i) => new(kind, $"/n{i}");
    }

    [Fact]
    public async Task An_ACL_denies_other_users_and_a_plaintext_password_is_refused()
    {
        await using TestTool tool = await TestTool.StartAsync();
        await tool.SucceedAsync("create", "-p", "/top/a/b", "1");
        string id = (await tool.WithInput("secret\r\n").SucceedAsync("acl", "digest", "ann")).Lines[0];
        CommandResult refused = (await tool.RunAsync("acl", "set", "/top/a", "digest:ann:secret:cdrwa")).Expect(ExitCodes.Usage, "hash");
        Assert.DoesNotContain("secret", refused.Error, StringComparison.Ordinal);

        await tool.SucceedAsync("acl", "set", "-ry", "/top/a", $"digest:{id}:cdrwa,ip:192.0.2.0/24:r");

        (await tool.RunAsync("get", "/top/a/b")).Expect(ExitCodes.AccessDenied);
        Assert.Contains("└── a (access denied)", (await tool.RunAsync("tree", "/top")).Expect(ExitCodes.AccessDenied, "incomplete").Lines);
        (await tool.RunAsync("rm", "-ry", "/top")).Expect(ExitCodes.AccessDenied, "Nothing was deleted");
        tool.Variables["COORDINATION_PASSWORD"] = "secret";
        Assert.Equal([$"digest:{id}:cdrwa", "ip:192.0.2.0/24:r"], (await tool.SucceedAsync("acl", "/top/a/b", "--user", "ann")).Lines);
    }
}
