using System.Net;
using System.Text.Json;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Cli.Tests.Backups;

/// <summary>Tests operator mistakes and edge cases of a full restore against real server processes.</summary>
public sealed class RestoreProcessTests : IAsyncLifetime
{
    private const string Password = "secret";
    private const string Waits = "does not vote until";
    private const int Nobody = 65534;

    private readonly TestTool _tool = new();

    public async ValueTask InitializeAsync()
    {
        // Creates the data that every test restores. After a restore, the servers refuse new sessions for as long as the longest session
        // timeout in the backup, so use a short timeout.
        await using CoordinationProcess server = await CoordinationProcess.StartAsync(Standalone("source", ("maxSessionTimeout", "2000")), Cancellation);
        await Eventually.HoldsAsync(
            async () => (await _tool.RunAsync("create", "/key", "--server", server.ConnectionString)).ExitCode is ExitCodes.Success or ExitCodes.Conflict,
            static () => "the source has no data");
    }

    public ValueTask DisposeAsync() => _tool.DisposeAsync();

    [Fact]
    public async Task A_wiped_member_that_rejoins_does_not_vote_for_a_member_that_lacks_acknowledged_writes()
    {
        await using ProcessEnsemble ensemble = CreateEnsemble(("db.autocreate", "no"), ("maxSessionTimeout", "5000"));
        (MemberProcess first, MemberProcess second, MemberProcess third) = (ensemble.Members[0], ensemble.Members[1], ensemble.Members[2]);
        string snapshot = await RestoreAsync(first.DataDirectory);
        await JoinAsync(snapshot, second, third);
        ensemble.StartAll();
        await ensemble.ServesAsync(Cancellation);

        // The restored member misses a write. Then one of the two members that have the write loses its disk.
        await first.KillAsync();
        await ensemble.ServesAsync(Cancellation);
        await CreateAsync(ensemble.ConnectionString, "/acknowledged");
        await Task.WhenAll(second.KillAsync(), third.KillAsync());
        Directory.Delete(Path.Combine(second.DataDirectory, "version-2"), recursive: true);
        await JoinAsync(snapshot, second);

        await AssertNoLeaderAsync(first, second);
        third.Start();
        await ensemble.ServesAsync(Cancellation);
        await _tool.SucceedAsync("stat", "/acknowledged", "--server", second.ConnectionString);
    }

    [Fact]
    public async Task Members_restored_with_the_join_option_elect_no_leader_until_the_member_restored_without_it_starts()
    {
        await using ProcessEnsemble ensemble = CreateEnsemble(("maxSessionTimeout", "5000"));
        string snapshot = await RestoreAsync(ensemble.Members[0].DataDirectory);
        await JoinAsync(snapshot, [.. ensemble.Members]);

        await AssertNoLeaderAsync(ensemble.Members[1], ensemble.Members[2]);
        ensemble.Members[0].Start();

        Assert.Equal(1, (await ensemble.ServesAsync(Cancellation)).Id);
    }

    [Fact]
    public async Task A_standalone_server_refuses_a_data_directory_restored_with_the_join_option()
    {
        await _tool.SucceedAsync("restore", await RestoreAsync("first"), "--join", "--data-dir", "joined");

        InvalidOperationException rejection = await Assert.ThrowsAsync<InvalidOperationException>(
            async () => await (await CoordinationProcess.StartAsync(Standalone("joined"), Cancellation)).DisposeAsync());

        Assert.Contains("fencing tokens", rejection.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Data_overwritten_by_a_restore_can_be_recovered_even_if_its_logs_were_in_a_separate_directory(bool readsConfiguration)
    {
        await using ProcessEnsemble ensemble = await ProcessEnsemble.StartAsync(
            new() { Kinds = [MemberKind.Current], SeparateLogDirectory = true, Configuration = Settings(("standaloneEnabled", "false")) }, Cancellation);
        MemberProcess member = ensemble.Members[0];
        await CreateAsync(member.ConnectionString, "/undo");
        Assert.True(await member.StopAsync());

        string[] target = readsConfiguration ? ["--config", member.ConfigurationFile] : ["--data-dir", member.DataDirectory];
        JsonElement result = (await _tool.SucceedAsync(["restore", "source", .. target, "--overwrite", "--json"])).Json;
        string previous = result.GetProperty("movedAside")[0].GetString()!;
        string logs = Path.Combine(member.LogDirectory, Path.GetFileName(previous));
        Assert.Equal(readsConfiguration, Directory.Exists(logs));
        member.Start();
        await ensemble.ServesAsync(Cancellation);

        await using CoordinationProcess other = await CoordinationProcess.StartAsync(cancellationToken: Cancellation);
        await _tool.SucceedAsync("restore", previous, "--log-dir", logs, "--subtree", "/undo", "--server", other.ConnectionString);
        await _tool.SucceedAsync("stat", "/undo", "--server", other.ConnectionString);
    }

    [Fact]
    public async Task A_restore_over_HTTP_saves_the_previous_data_in_a_before_restore_directory()
    {
        int port = LoopbackPort.Free();
        await using CoordinationProcess server = await CoordinationProcess.StartAsync(Standalone("data", Admin(port)), Cancellation);
        await _tool.SucceedAsync(["backup", "empty.snapshot", .. Superuser(port)]);
        await CreateAsync(server.ConnectionString, "/undo");

        using HttpClient http = new();
        http.DefaultRequestHeaders.TryAddWithoutValidation("Authorization", $"digest super:{Password}");
        using ByteArrayContent backup = new(await File.ReadAllBytesAsync(_tool.Directory.Combine("empty.snapshot"), Cancellation));
        using HttpResponseMessage response = await http.PostAsync(new Uri($"http://127.0.0.1:{port}/commands/restore"), backup, Cancellation);
        Assert.Equal(HttpStatusCode.OK, response.StatusCode);

        string previous = Assert.Single(Directory.GetDirectories(server.DataDirectory, "before-restore-*"));
        await _tool.SucceedAsync(["end-hold", "--yes", .. Superuser(port)]);
        await _tool.SucceedAsync("restore", previous, "--subtree", "/undo", "--server", server.ConnectionString);
        await _tool.SucceedAsync("stat", "/undo", "--server", server.ConnectionString);
    }

    [Fact]
    public async Task A_long_block_on_new_sessions_after_a_restore_is_reported_and_the_superuser_can_lift_it_through_a_follower()
    {
        int port = LoopbackPort.Free();
        await using ProcessEnsemble ensemble = CreateEnsemble(("maxSessionTimeout", "60000000"));
        MemberProcess follower = ensemble.Members[1];
        follower.WriteConfiguration();
        await File.AppendAllLinesAsync(follower.ConfigurationFile, Admin(port).Select(static setting => $"{setting.Key}={setting.Value}"), Cancellation);
        await JoinAsync(await RestoreAsync(ensemble.Members[0].DataDirectory), follower, ensemble.Members[2]);
        ensemble.StartAll();
        await ensemble.ServesAsync(Cancellation);
        using HttpClient http = new() { BaseAddress = new Uri($"http://127.0.0.1:{port}") };
        string[] servers = ["--server", ensemble.ConnectionString];

        await Eventually.HoldsAsync(async () => await ReadinessAsync(http) is not null, ensemble.ToString);
        Assert.Contains("restore", await ReadinessAsync(http), StringComparison.Ordinal);
        await follower.Process.WaitForTextAsync("no session opens for up to 16:", Hang.Limit, Cancellation);
        Assert.Matches(@"zk_restore_hold_remaining_ms\t(59|60)\d{6}\n", await follower.SendCommandAsync("mntr", Cancellation));
        (await _tool.RunAsync(["status", .. servers])).Expect(ExitCodes.CheckFailed, "end-hold");
        CommandResult doctor = (await _tool.RunAsync(["doctor", .. servers])).Expect(ExitCodes.CheckFailed);
        Assert.Contains("end-hold", doctor.Output, StringComparison.Ordinal);
        Assert.DoesNotContain("credentials", doctor.Output, StringComparison.Ordinal);

        (await _tool.RunAsync("end-hold", "--yes", "--admin", $"127.0.0.1:{port}")).Expect(ExitCodes.AccessDenied);
        (await _tool.RunAsync(["end-hold", .. Superuser(port)])).Expect(ExitCodes.Declined);
        http.DefaultRequestHeaders.TryAddWithoutValidation("Authorization", $"digest super:{Password}");
        using HttpResponseMessage unconfirmed = await http.PostAsync(new Uri("commands/end_restore_hold", UriKind.Relative), null, Cancellation);
        Assert.Equal(HttpStatusCode.BadRequest, unconfirmed.StatusCode);

        Assert.True((await _tool.SucceedAsync(["end-hold", "--yes", "--json", .. Superuser(port)])).Json.GetProperty("ended").GetBoolean());
        await Eventually.HoldsAsync(async () => await ReadinessAsync(http) == "OK\n", ensemble.ToString);
        await _tool.SucceedAsync(["stat", "/key", .. servers]);
    }

    [Fact]
    public async Task Files_created_by_a_restore_run_as_root_belong_to_the_owner_of_the_data_directory()
    {
        LinuxOnly.Require();
        string data = _tool.Directory.Combine("source");
        Assert.SkipUnless(UnixOwner.TrySet(data, Nobody, Nobody), "Only root can give files to another user.");
        File.Delete(Path.Combine(data, "coordination.lock"));
        foreach (string path in Directory.GetFileSystemEntries(data, "*", SearchOption.AllDirectories))
            Assert.True(UnixOwner.TrySet(path, Nobody, Nobody));

        await _tool.SucceedAsync("restore", "source", "--data-dir", "source", "--overwrite");
        await _tool.SucceedAsync("restore", Directory.GetDirectories(data, "before-*")[0], "--data-dir", "source/new", "--data-log-dir", "logs");

        string[] all = [.. Directory.GetFileSystemEntries(data, "*", SearchOption.AllDirectories), _tool.Directory.Combine("logs/version-2")];
        Assert.All(all, static path => Assert.Equal((Nobody, Nobody), UnixOwner.Of(path)));
    }

    private static Dictionary<string, string> Settings(params (string Key, string Value)[] settings) =>
        settings.ToDictionary(static setting => setting.Key, static setting => setting.Value);

    private static ProcessEnsemble CreateEnsemble(params (string Key, string Value)[] settings) =>
        ProcessEnsemble.Create(new() { Configuration = Settings(settings) });

    private static (string Key, string Value)[] Admin(int port) =>
    [
        ("admin.enableServer", "true"), ("admin.serverAddress", "127.0.0.1"), ("admin.serverPort", $"{port}"),
        ("DigestAuthenticationProvider.superDigest", DigestIdentity.Create("super", Password)),
    ];

    /// <summary>Returns the readiness probe's response, or null if the AdminServer is not listening yet.</summary>
    private static async Task<string?> ReadinessAsync(HttpClient http)
    {
        try
        {
            using HttpResponseMessage response = await http.GetAsync(new Uri("health/ready", UriKind.Relative), Cancellation);
            return await response.Content.ReadAsStringAsync(Cancellation);
        }
        catch (HttpRequestException)
        {
            return null;
        }
    }

    /// <summary>
    /// Starts two of three members. Asserts that they elect no leader, and that the member restored with <c>--join</c> logs its reason for
    /// not voting.
    /// </summary>
    private static async Task AssertNoLeaderAsync(MemberProcess other, MemberProcess joined)
    {
        other.Start();
        joined.Start();
        await Eventually.HoldsAsync(
            async () => await joined.ModeAsync(Cancellation) is not null || (joined.Process.Output + joined.Process.Error).Contains(Waits, StringComparison.Ordinal),
            joined.ToString);
        Assert.Null(await joined.ModeAsync(Cancellation));
        Assert.Null(await other.ModeAsync(Cancellation));
    }

    private static async Task CreateAsync(string servers, string path)
    {
        await using CoordinationClient client = CoordinationClient.Create(
            servers, static options => options.SessionTimeout = options.OperationTimeout = Hang.Limit);
        await Eventually.HoldsAsync(
            async () => await Record.ExceptionAsync(async () => await client.CreateOrSetAsync(path, new byte[1], Cancellation)) is null,
            () => $"{path} was not written");
    }

    private string[] Superuser(int port)
    {
        File.WriteAllText(_tool.Directory.Combine("password"), Password);
        return ["--admin", $"127.0.0.1:{port}", "--user", "super", "--password-file", "password"];
    }

    private ServerProcessOptions Standalone(string directory, params (string Key, string Value)[] settings) =>
        new() { DataDirectory = _tool.Directory.Combine(directory), Configuration = Settings(settings) };

    /// <summary>Restores into a directory, and returns a copy of the new snapshot for other members' <c>restore --join</c>.</summary>
    private async Task<string> RestoreAsync(string directory)
    {
        string snapshot = (await _tool.SucceedAsync("restore", "source", "--data-dir", directory, "--json")).Json.GetProperty("snapshot").GetString()!;
        string copy = _tool.Directory.Combine(Path.GetFileName(snapshot));
        File.Copy(snapshot, copy);
        return copy;
    }

    private async Task JoinAsync(string snapshot, params MemberProcess[] members)
    {
        foreach (MemberProcess member in members)
            await _tool.SucceedAsync("restore", snapshot, "--join", "--data-dir", member.DataDirectory, "--overwrite");
    }
}
