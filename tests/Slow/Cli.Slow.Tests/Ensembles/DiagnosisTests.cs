using System.Globalization;
using System.Text.Json;
using Coordination.Cli.Tests;
using Coordination.Client;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Ensembles;

/// <summary>Tests that <c>doctor</c> and <c>status</c> report the causes of faults in real server processes.</summary>
public sealed class DiagnosisTests : IAsyncDisposable
{
    private readonly TestTool _tool = new();

    public ValueTask DisposeAsync() => _tool.DisposeAsync();

    [Theory]
    [InlineData(MemberKind.Current, "mntr")]
    [InlineData(MemberKind.Current, "srvr")]
    [InlineData(MemberKind.Apache, "srvr")]
    public async Task Status_and_doctor_report_an_error_for_servers_of_two_different_ensembles(MemberKind kind, string whitelist)
    {
        ProcessEnsembleOptions options = new()
        {
            Kinds = [kind, kind],
            Configuration = new Dictionary<string, string> { ["4lw.commands.whitelist"] = whitelist },
        };
        await using ProcessEnsemble one = await ProcessEnsemble.StartAsync(options, Cancellation);
        await using ProcessEnsemble other = await ProcessEnsemble.StartAsync(options, Cancellation);
        MemberProcess[] leaders = [await one.ServesAsync(Cancellation), await other.ServesAsync(Cancellation)];
        IEnumerable<MemberProcess> followers = one.Members.Concat(other.Members).Except(leaders);

        foreach (string servers in new[] { leaders, followers }.Select(static pair => string.Join(',', pair.Select(m => m.ConnectionString))))
        {
            (await _tool.RunAsync("status", "--server", servers)).Expect(ExitCodes.CheckFailed, "different ensembles");
            Assert.Contains("different ensembles", (await FindingsAsync(servers))["ensembles error"].Single(), StringComparison.Ordinal);
        }

        // A leader that is listed under two host names must not count as two leaders.
        string twice = $"{one.ConnectionString},localhost:{leaders[0].ClientPort}";
        await _tool.SucceedAsync("status", "--server", twice);
        Assert.Empty((await FindingsAsync(twice))["ensembles error"]);
    }

    [Fact]
    public async Task Status_reports_an_error_for_two_Apache_leaders_with_overlapping_member_lists()
    {
        await using ProcessEnsemble ensemble = ProcessEnsemble.Create(new()
        {
            Kinds = [MemberKind.Apache, MemberKind.Apache, MemberKind.Apache],
            Configuration = new Dictionary<string, string> { ["standaloneEnabled"] = "false" },
        });
        MemberProcess alone = ensemble.Members[0];
        alone.WriteConfiguration();
        await File.WriteAllLinesAsync(
            alone.ConfigurationFile, (await File.ReadAllLinesAsync(alone.ConfigurationFile, Cancellation)).Except(ensemble.Lines.Skip(1)),
            Cancellation);
        ensemble.StartAll();
        await ensemble.ServesAsync([alone], Cancellation);
        await ensemble.ServesAsync([ensemble.Members[1], ensemble.Members[2]], Cancellation);

        (await _tool.RunAsync("status", "--server", ensemble.ConnectionString)).Expect(ExitCodes.CheckFailed, "a leader with a quorum");
        (await _tool.RunAsync("members", "add", $"4=127.0.0.1:{string.Join(':', LoopbackPort.Free(2))}", "--observer", "--server",
            ensemble.ConnectionString)).Expect(ExitCodes.CheckFailed, "different ensembles");
    }

    [Fact]
    public async Task Doctor_reports_why_a_member_is_not_serving_and_omits_problems_that_were_fixed()
    {
        await using ProcessEnsemble earlier =
            await ProcessEnsemble.StartAsync(new() { Kinds = [MemberKind.Current, MemberKind.Current] }, Cancellation);
        await _tool.SucceedAsync("create", "/earlier", "--server", earlier.Members[0].ConnectionString);
        await earlier.Members[0].StopAsync();
        await earlier.Members[1].KillAsync();
        await using ProcessEnsemble ensemble = ProcessEnsemble.Create(
            new() { Configuration = new Dictionary<string, string> { ["coordination.heartbeatTimeout"] = "0" } });
        (MemberProcess first, MemberProcess second, MemberProcess outsider) = (ensemble.Members[0], ensemble.Members[1], ensemble.Members[2]);

        first.Start();
        await LoggedAsync(first, "Cannot reach a quorum");
        Assert.Contains((await FindingsAsync(first.ConnectionString))["serving error"], Mentions("Cannot reach a quorum"));

        second.Start();
        await ensemble.ServesAsync(Cancellation);
        await _tool.SucceedAsync("create", "/current", "--server", first.ConnectionString);
        string volume = Directory.CreateDirectory(Path.Combine(outsider.DataDirectory, "version-2")).FullName;
        foreach (string file in Directory.GetFiles(Path.Combine(earlier.Members[0].DataDirectory, "version-2")))
            File.Copy(file, Path.Combine(volume, Path.GetFileName(file)));
        outsider.Start();
        await LoggedAsync(outsider, "have data of different ensembles");

        ILookup<string, string> findings = await FindingsAsync(ensemble.ConnectionString);
        Assert.Contains(findings["serving error"], Mentions(outsider.ConnectionString, "wrong volume"));
        Assert.DoesNotContain(findings.SelectMany(static check => check), Mentions(first.ConnectionString, "Cannot reach a quorum"));
        Assert.Contains("wrong volume", (await _tool.RunAsync("status", "--server", ensemble.ConnectionString)).Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("mntr", "There is no data in")]
    [InlineData("srvr", "4lw.commands.whitelist")]
    public async Task Doctor_shows_a_problem_logged_at_startup_only_if_the_whitelist_allows_mntr(string whitelist, string expected)
    {
        await using ProcessEnsemble ensemble = ProcessEnsemble.Create(new()
        {
            Configuration = new Dictionary<string, string> { ["db.autocreate"] = "no", ["4lw.commands.whitelist"] = whitelist },
        });
        MemberProcess member = ensemble.Members[0];
        Directory.CreateDirectory(Path.Combine(member.DataDirectory, "version-2"));
        member.Start();
        await LoggedAsync(member, "last transaction");

        ILookup<string, string> findings = await FindingsAsync(member.ConnectionString);

        Assert.Contains(findings["serving error"], Mentions(expected));
        Assert.Equal(whitelist == "mntr", (await member.SendCommandAsync("diag", Cancellation)).Contains(member.DataDirectory, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Doctor_flags_unsafe_settings_and_hard_quotas_that_are_not_enforced()
    {
        await using CoordinationProcess careful = await CoordinationProcess.StartAsync(cancellationToken: Cancellation);
        await using CoordinationProcess careless = await CoordinationProcess.StartAsync(
            new() { Configuration = new Dictionary<string, string> { ["forceSync"] = "no", ["skipACL"] = "yes" } }, Cancellation);
        await using CoordinationClient client = TestClient.Create(careless.ConnectionString);
        await client.CreateAsync(
            "/zookeeper/quota/app/zookeeper_limits", "count=-1,bytes=-1=;countHardLimit=5", new() { CreateParents = true }, Cancellation);

        ILookup<string, string> findings = await FindingsAsync(careless.ConnectionString);

        Assert.Contains(findings["settings warning"], Mentions("forceSync=no"));
        Assert.Contains(findings["settings warning"], Mentions("skipACL=yes"));
        Assert.Contains(findings["quota warning"], Mentions("/app", "enforceQuota"));
        Assert.Empty((await FindingsAsync(careful.ConnectionString))["settings warning"]);
    }

    [Fact]
    public async Task Doctor_names_the_largest_subtrees_when_memory_is_short()
    {
        await using CoordinationProcess server = await CoordinationProcess.StartAsync(
            new() { Configuration = new Dictionary<string, string> { ["coordination.memoryLimitInKb"] = "65536" } }, Cancellation);
        await using CoordinationClient client = TestClient.Create(server.ConnectionString);
        await client.CreateAsync("/small", "value", cancellationToken: Cancellation);
        Assert.Empty((await FindingsAsync(server.ConnectionString))["largest-subtrees note"]);
        string limit = (await server.SendCommandAsync("mntr", Cancellation)).Split("zk_memory_tree_limit_bytes\t")[1].Split('\n')[0];
        for (int i = 0; i < 0.85 * long.Parse(limit, CultureInfo.InvariantCulture) / 100_000; i++)
            await client.CreateAsync($"/uploads/a/{i}", new byte[100_000], new() { CreateParents = true }, Cancellation);

        string largest = (await FindingsAsync(server.ConnectionString))["largest-subtrees note"].Single();

        Assert.Matches(@": /uploads \([\d.]+ MiB in \d+ znodes\), .*/small \(5 B in 1 znode\)", largest);
    }

    private static Predicate<string> Mentions(params string[] parts) =>
        text => Array.TrueForAll(parts, part => text.Contains(part, StringComparison.Ordinal));

    private static Task LoggedAsync(MemberProcess member, string text) =>
        Eventually.HoldsAsync(() => member.ToString().Contains(text, StringComparison.Ordinal), member.ToString);

    /// <summary>Runs <c>doctor</c>, and returns the message and advice of each finding, keyed by check and severity.</summary>
    private async Task<ILookup<string, string>> FindingsAsync(string servers)
    {
        JsonElement findings = (await _tool.RunAsync("doctor", "--json", "--server", servers)).Json.GetProperty("findings");
        return findings.EnumerateArray().ToLookup(
            static finding => $"{finding.GetProperty("check")} {finding.GetProperty("severity")}",
            static finding => $"{finding.GetProperty("message")} {finding.GetProperty("advice")}");
    }
}
