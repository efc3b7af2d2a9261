using System.Text.Json;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;

namespace Coordination.Cli.Tests.Backups;

/// <summary>Tests <c>restore --subtree</c> by restoring from the data directory of the server that receives the znodes.</summary>
public sealed class SubtreeRestoreTests
{
    private static readonly Acl[] NoAdmin = [new(Permissions.All & ~Permissions.Admin, "world", "anyone")];

    [Fact]
    public async Task Restoring_a_subtree_recreates_its_ancestors_ACLs_and_znode_types_but_no_ephemerals()
    {
        await using TestTool tool = await TestTool.StartAsync(new EmbeddedServerOptions { Configure = static options => options.ExtendedTypes = true });
        await tool.Client.CreateAsync("/app", new byte[] { 9 }, cancellationToken: Cancellation);
        await tool.Client.BeginTransaction()
            .Create("/app/a b", new byte[] { 0, 255 }, new CreateOptions { Acl = NoAdmin })
            .Create("/app/a b/box", default, new CreateOptions { Kind = CreateKind.Container })
            .Create("/app/a b/box/é", new byte[] { 1 })
            .Create("/app/a b/ttl", default, new CreateOptions { TimeToLive = TimeSpan.FromHours(1) })
            .Create("/app/other", default)
            .TryCommitAsync(Cancellation);
        Znode last = await tool.Client.CreateAsync("/app/a b/lock", default, new CreateOptions { Kind = CreateKind.Ephemeral }, Cancellation);
        foreach (string path in (string[])["a b/lock", "a b/ttl", "a b/box/é", "a b/box", "a b", "other"])
            await tool.Client.DeleteAsync($"/app/{path}", cancellationToken: Cancellation);
        await tool.Client.DeleteAsync("/app", cancellationToken: Cancellation);

        CommandResult result = await tool.RunAsync("restore", tool.Server.DataDirectory, "--to", $"{last.Stat.Czxid}", "--subtree", "/app/a b/");

        result.Expect(ExitCodes.Success, "Versions and TTLs restart");
        Assert.Contains($"as of 0x{last.Stat.Czxid:x} (20", result.Output, StringComparison.Ordinal);
        Assert.Contains("5 created, 0 overwritten, 0 unchanged, 0 kept, 1 ephemeral skipped", result.Output, StringComparison.Ordinal);
        Assert.Equal(["a b"], (await tool.Client.GetChildrenAsync("/app", Cancellation)).Names);
        Assert.Equal([9], (await tool.Client.TryGetAsync("/app", Cancellation))!.Data.ToArray());
        Assert.Equal([0, 255], (await tool.Client.TryGetAsync("/app/a b", Cancellation))!.Data.ToArray());
        Assert.Equal(NoAdmin, (await tool.Client.GetAclAsync("/app/a b", Cancellation)).Entries);

        // Read the data directory, because clients cannot see whether a znode is a container or has a TTL.
        Server.Tree.DataTree tree = Server.Runtime.Backup.RetainedHistory.Load(
            Server.Storage.PhysicalDisk.Instance, new() { DataDirectory = tool.Server.DataDirectory }, default, Cancellation).State.Tree;
        Assert.Equal(Server.Tree.ZnodeOwner.Container, tree.Find("/app/a b/box")!.Value.Stat.EphemeralOwner);
        Assert.Equal(Server.Tree.ZnodeOwner.WithTimeToLive(3_600_000), tree.Find("/app/a b/ttl")!.Value.Stat.EphemeralOwner);
    }

    [Fact]
    public async Task A_restored_configuration_root_gets_its_kept_ACLs_back()
    {
        Acl[] secret = [new(Permissions.All, "ip", "127.0.0.1")];
        await using TestTool tool = await TestTool.StartAsync();
        await tool.SucceedAsync("config", "set", "Password", "1");
        await tool.Client.SetAclAsync("/config/Password", secret, cancellationToken: Cancellation);
        await tool.SucceedAsync("config", "rm", "Password", "--yes");
        string point = await CreateAsync(tool, "/later");
        await tool.Client.DeleteAsync("/config", cancellationToken: Cancellation);

        await tool.SucceedAsync("restore", tool.Server.DataDirectory, "--to", point, "--subtree", "/config");
        await tool.SucceedAsync("config", "set", "Password", "2");

        Assert.Equal(secret, (await tool.Client.GetAclAsync("/config/Password", Cancellation)).Entries);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_configuration_history_continues_after_a_restore_overwrites_it(bool wasEmpty)
    {
        await using TestTool tool = await TestTool.StartAsync();
        await CreateAsync(tool, "/:config-history");
        await tool.Client.CreateOrSetAsync("/:config-history/%2Fconfig", "", cancellationToken: Cancellation);
        await tool.Client.CreateOrSetAsync("/config/A", "1", cancellationToken: Cancellation);
        string point = await CreateAsync(tool, "/before");
        await tool.SucceedAsync("config", "set", "A", "2");
        point = wasEmpty ? point : await CreateAsync(tool, "/after");
        await tool.SucceedAsync("config", "set", "A", "3");
        await tool.SucceedAsync("config", "set", "A", "4");

        await tool.SucceedAsync("restore", tool.Server.DataDirectory, "--to", point, "--subtree", "/", "--overwrite");

        JsonElement history = (await tool.SucceedAsync("config", "history", "--json")).Json;
        Assert.Equal(
            ["gap", "change", "change", "change", "start"],
            history.EnumerateArray().Select(static revision => revision.GetProperty("kind").GetString()));
        (await tool.RunAsync("config", "set", "A", "5")).Expect(ExitCodes.Success, "revision 5");
        await tool.SucceedAsync("config", "rollback", "4");
        Assert.Equal([wasEmpty ? "A=1" : "A=2"], (await tool.SucceedAsync("config", "get")).Lines);
        (await tool.RunAsync("config", "rollback", "2")).Expect(ExitCodes.Conflict, "--force");
        await tool.SucceedAsync("config", "rollback", "2", "--force");
        Assert.Equal(["A=3"], (await tool.SucceedAsync("config", "get")).Lines);
    }

    [Fact]
    public async Task Restore_replaces_existing_znodes_only_with_overwrite_and_keeps_znodes_created_later()
    {
        await using TestTool tool = await TestTool.StartAsync();
        string point = await CreateAsync(tool, "/app", "/app/changed", "/app/gone");
        await tool.Client.SetAsync("/app/changed", new byte[] { 2 }, cancellationToken: Cancellation);
        await tool.Client.SetAclAsync("/app", [.. Acl.Open, .. Acl.ReadOnly], cancellationToken: Cancellation);
        await tool.Client.DeleteAsync("/app/gone", cancellationToken: Cancellation);
        await CreateAsync(tool, "/app/new");
        string[] restore = ["restore", tool.Server.DataDirectory, "--to", point, "--subtree", "/", "--json"];

        Assert.Equal(2, (await tool.SucceedAsync([.. restore, "--overwrite", "--dry-run"])).Json.GetProperty("overwritten").GetInt32());
        Assert.Null(await tool.Client.ExistsAsync("/app/gone", Cancellation));

        JsonElement kept = (await tool.RunAsync(restore)).Expect(ExitCodes.Success, "--overwrite").Json.GetProperty("kept");
        Assert.Equal(["/app", "/app/changed"], kept.EnumerateArray().Select(static path => path.GetString()), StringComparer.Ordinal);
        Assert.Equal([2], (await tool.Client.TryGetAsync("/app/changed", Cancellation))!.Data.ToArray());

        await tool.SucceedAsync([.. restore, "--overwrite"]);
        Assert.Equal([1], (await tool.Client.TryGetAsync("/app/changed", Cancellation))!.Data.ToArray());
        Assert.Equal(Acl.Open, (await tool.Client.GetAclAsync("/app", Cancellation)).Entries);
        Assert.Equal(["changed", "gone", "new"], (await tool.Client.GetChildrenAsync("/app", Cancellation)).Names.Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task Restore_resolves_paths_against_the_chroot_and_can_write_the_subtree_to_another_path()
    {
        await using TestTool tool = await TestTool.StartAsync();
        await CreateAsync(tool, "/shop", "/shop/app", "/shop/app/key");

        string source = Path.Combine(tool.Server.DataDirectory, "version-2");
        await tool.SucceedAsync("restore", source, "--subtree", "/app", "--into", "/copy", "-s", $"{tool.Server.ConnectionString}/shop");

        Assert.Equal([1], (await tool.Client.TryGetAsync("/shop/copy/key", Cancellation))!.Data.ToArray());
    }

    [Fact]
    public async Task An_invalid_restore_command_fails_and_explains_why()
    {
        await using TestTool tool = await TestTool.StartAsync();
        await CreateAsync(tool, "/app");
        string data = tool.Server.DataDirectory;

        (await tool.RunAsync("restore", data, "--subtree", "/app", "--to", "2 days ago")).Expect(ExitCodes.Usage, "which reaches from 0x1 (20");
        (await tool.RunAsync("restore", data, "--subtree", "/typo")).Expect(ExitCodes.NotFound, "/typo did not exist at 0x");
        (await tool.RunAsync("restore", data, "--subtree", "/zookeeper/quota")).Expect(ExitCodes.Usage, "belongs to the server");
        (await tool.RunAsync("restore", data)).Expect(ExitCodes.Usage, "either --subtree");
        (await tool.RunAsync("restore", data, "--subtree", "/app", "--join")).Expect(ExitCodes.Usage, "--join cannot be combined");
        (await tool.RunAsync("restore", tool.Directory.Path, "--subtree", "/app")).Expect(ExitCodes.Usage, "Name a server's dataDir");
        (await tool.RunAsync("restore", data, "--data-dir", "new")).Expect(ExitCodes.DirectoryLocked, "A server is running on");
        (await tool.RunAsync("restore", Path.Combine(data, "version-2", "snapshot.0"), "--data-dir", "new")).Expect(ExitCodes.Conflict, "running at");
        Assert.False(Directory.Exists(tool.Directory.Combine("new")));
    }

    /// <returns>The zxid of the last create.</returns>
    private static async Task<string> CreateAsync(TestTool tool, params string[] paths)
    {
        long zxid = 0;
        foreach (string path in paths)
            zxid = (await tool.Client.CreateAsync(path, new byte[] { 1 }, cancellationToken: Cancellation)).Stat.Czxid;
        return $"0x{zxid:x}";
    }
}
