using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;

namespace Coordination.Cli.Tests.Backups;

public sealed class BackupFileTests
{
    [Fact]
    public async Task Only_the_owner_can_read_a_backup_file_and_a_failed_backup_or_restore_changes_no_file()
    {
        await using TestTool tool = new();
        await using EmbeddedEnsemble server = await EmbeddedEnsemble.StartAsync(1, new EmbeddedEnsembleOptions { Configure = Configure }, Cancellation);
        tool.Variables["COORDINATION_ADMIN"] = $"{server[1].Host!.Http!.AdminEndpoint}";
        (await tool.RunAsync("backup", "b")).Expect(ExitCodes.AccessDenied, "needs the superuser");

        (tool.Variables["COORDINATION_USER"], tool.Variables["COORDINATION_PASSWORD"]) = ("super", "secret");
        Assert.Equal(4, (await tool.SucceedAsync("backup", "b", "--json")).Json.GetProperty("znodes").GetInt32());
        string path = tool.Directory.Combine("b");
        byte[] file = await File.ReadAllBytesAsync(path, Cancellation);
        if (!OperatingSystem.IsWindows())
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(path));

        (await tool.RunAsync("backup", "b")).Expect(ExitCodes.Conflict, "--overwrite");
        (await tool.RunAsync("backup", "b", "--overwrite")).Expect(ExitCodes.Rejected, "admin.rateLimiterIntervalInMS");
        (await tool.RunAsync("restore", "b", "--data-dir", "new", "--to", "5m ago")).Expect(ExitCodes.Usage, "holds only the state at 0x");
        Assert.Equal(file, await File.ReadAllBytesAsync(path, Cancellation));

        await File.WriteAllBytesAsync(path, file[..^33], Cancellation);
        (await tool.RunAsync("restore", "b", "--data-dir", "new")).Expect(ExitCodes.DataRefused, "truncated");
        Assert.Equal([path], Directory.GetFileSystemEntries(tool.Directory.Path));
    }

    [Theory]
    [InlineData(1, "b")]
    [InlineData(3, "b.gz")]
    public async Task Backup_with_overwrite_keeps_the_old_file_under_a_new_name_unless_it_is_an_older_backup_of_the_same_ensemble(int members, string name)
    {
        await using TestTool tool = new();
        (tool.Variables["COORDINATION_USER"], tool.Variables["COORDINATION_PASSWORD"]) = ("super", "secret");
        string path = tool.Directory.Combine(name);
        await File.WriteAllTextAsync(path, "This is not a backup.", Cancellation);

        await using (EmbeddedEnsemble lost = await StartAsync())
        {
            Assert.Equal($"kept-1-{name}", await WriteAndBackUpAsync(lost, 1, "could not be verified"));
            Assert.Null(await WriteAndBackUpAsync(lost, 1, ""));
        }

        // The new ensemble's zxid exceeds the existing backup's, so a check of zxids alone would allow overwriting that backup.
        byte[] good = await File.ReadAllBytesAsync(path, Cancellation);
        await using EmbeddedEnsemble fresh = await StartAsync();
        Assert.Equal($"kept-2-{name}", await WriteAndBackUpAsync(fresh, 20, "a different ensemble"));
        Assert.Null(await WriteAndBackUpAsync(fresh, 1, ""));
        Assert.Equal(good, await File.ReadAllBytesAsync(tool.Directory.Combine($"kept-2-{name}"), Cancellation));
        Assert.Equal(3, Directory.GetFileSystemEntries(tool.Directory.Path).Length);

        ValueTask<EmbeddedEnsemble> StartAsync() =>
            EmbeddedEnsemble.StartAsync(members, new EmbeddedEnsembleOptions { Configure = ConfigureWithoutRateLimit }, Cancellation);

        async Task<string?> WriteAndBackUpAsync(EmbeddedEnsemble ensemble, int writes, string warning)
        {
            await using CoordinationClient client = Connect(ensemble[1].ConnectionString);
            for (int i = 0; i < writes; i++)
                await client.CreateAsync("/item-", default, new CreateOptions { Kind = CreateKind.PersistentSequential }, Cancellation);

            tool.Variables["COORDINATION_ADMIN"] = $"{ensemble[1].Host!.Http!.AdminEndpoint}";
            CommandResult result = (await tool.RunAsync("backup", name, "--overwrite", "--json")).Expect(ExitCodes.Success, warning);
            return Path.GetFileName(result.Json.GetProperty("kept").GetString());
        }
    }

    [Fact]
    public async Task Each_point_in_time_restore_of_Apache_data_raises_the_epoch_and_Apache_can_load_the_result()
    {
        Peers.Require(Peer.Apache);
        await using TestTool tool = new();
        string old = Directory.CreateDirectory(tool.Directory.Combine("old")).FullName;
        long point;
        await using (ApacheServer apache = await ApacheServer.StartAsync(new ServerProcessOptions { DataDirectory = old }, Cancellation))
        {
            await using CoordinationClient client = Connect(apache);
            await client.BeginTransaction().Create("/a", new byte[] { 1 }).Create("/a/b", new byte[] { 2 }).TryCommitAsync(Cancellation);
            point = (await client.CreateAsync("/lock", default, new CreateOptions { Kind = CreateKind.Ephemeral }, Cancellation)).Stat.Czxid;
            await client.DeleteAsync("/a/b", cancellationToken: Cancellation);
        }

        // The second restore must get a higher epoch even if it runs within the same second as the first.
        int first = Epoch(await tool.SucceedAsync("restore", old, "--to", $"{point}", "--data-dir", "one", "--data-log-dir", "logs", "--json"));
        int second = Epoch(await tool.SucceedAsync("restore", old, "--to", $"{point}", "--data-dir", old, "--overwrite", "--json"));
        Assert.True(second > first, $"Epoch {second} is not above {first}.");

        long token = Zxid.Create(second + 100_000, 7).Value;
        CommandResult above = await tool.RunAsync(
            "restore", Path.Combine(old, $"before-restore-{second}"), "--data-dir", "two", "--above-token", $"{token}", "--json");
        Assert.Equal(second + 100_001, Epoch(above.Expect(ExitCodes.Success, "pass --above-token to the next restore")));

        await using ApacheServer restored = await ApacheServer.StartAsync(new ServerProcessOptions { DataDirectory = old }, Cancellation);
        await using CoordinationClient reader = Connect(restored);
        Assert.Equal([2], (await reader.TryGetAsync("/a/b", Cancellation))!.Data.ToArray());
        Assert.Null(await reader.ExistsAsync("/lock", Cancellation));
        Assert.Equal(second, new Zxid((await reader.CreateAsync("/after", cancellationToken: Cancellation)).Stat.Czxid).Epoch);
    }

    private static int Epoch(CommandResult result) => result.Json.GetProperty("epoch").GetInt32();

    private static CoordinationClient Connect(ApacheServer server) => Connect(server.ConnectionString);

    private static CoordinationClient Connect(string connectionString) => CoordinationClient.Create(connectionString, static options =>
        options.SessionTimeout = options.ConnectTimeout = options.OperationTimeout = TimeSpan.FromMinutes(1));

    private static void ConfigureWithoutRateLimit(long id, CoordinationServerOptions options)
    {
        Configure(id, options);
        options.Admin.RateLimitInterval = TimeSpan.Zero;
    }

    private static void Configure(long id, CoordinationServerOptions options)
    {
        options.Admin.Port = 0;
        options.Security.SuperDigest = DigestIdentity.Create("super", "secret");
    }
}
