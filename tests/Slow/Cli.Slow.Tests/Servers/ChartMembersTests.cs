using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using Coordination.Cli.Slow.Tests.Ensembles;
using Coordination.Cli.Tests;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Servers;

/// <summary>
/// Tests that changing <c>replicas</c> or losing volumes never causes a split brain, in which members serve diverging data.
/// </summary>
public sealed class ChartMembersTests : IAsyncDisposable
{
    private readonly ChartPods _pods = new();

    [Theory]
    [InlineData(1, 3)]
    [InlineData(3, 7)]
    public async Task Added_pods_serve_the_existing_data_as_non_voting_members(int before, int after)
    {
        await InstallAsync(before);

        await _pods.RenderAsync($"replicas={after}");
        await _pods.StartAndWaitAsync([.. Enumerable.Range(before + 1, after - before)]);
        await AssertServesAsync(after, voters: before);

        await _pods.RollAsync(after, 1);
        await _pods.LogsAsync(1, "without a vote until you run 'coordination members add'");
        await AssertServesAsync(1, voters: before);
    }

    [Fact]
    public async Task After_replicas_goes_from_1_to_3_status_prints_the_commands_that_let_the_ensemble_survive_its_leader()
    {
        await InstallAsync(1);
        await _pods.RenderAsync("replicas=3");
        await _pods.StartAndWaitAsync(2, 3);
        await _pods.RollAsync(1);
        TestTool tool = _pods.Tool;
        tool.Variables["COORDINATION_SERVER"] = string.Join(',', Enumerable.Range(1, 3).Select(pod => $"127.0.0.1:{_pods.Port(pod, "2181")}"));

        JsonElement json = await tool.WaitForMembersAsync(3);
        CommandResult status = await tool.SucceedAsync("status");

        Assert.DoesNotContain("follower", status.Output, StringComparison.Ordinal);
        Assert.Contains("can take no failure", status.Error, StringComparison.Ordinal);
        Assert.Equal(0, json.GetProperty("faultTolerance").GetInt32());
        Assert.Equal([true, false, false], json.GetProperty("servers").EnumerateArray().Select(static pod => pod.GetProperty("isVoter").GetBoolean()));
        Assert.Contains("members add 3=", (await tool.SucceedAsync("status", _pods.Server(1))).Error, StringComparison.Ordinal);
        await tool.WaitForFindingAsync("non-voters warning", "members add 2=");

        // The alerts CoordinationNoFaultTolerance and CoordinationServerWithoutVote read these metrics.
        Assert.Subset(
            (await FourLetterWord.SendCommandAsync("127.0.0.1", _pods.Port(1, "2181"), "mntr", Cancellation)).Split('\n').ToHashSet(),
            new HashSet<string> { "zk_quorum_size\t1", "zk_synced_followers\t0", "zk_synced_non_voting_followers\t2" });

        foreach (string command in status.Error.Split('\'').Where(static text => text.StartsWith("coordination members add", StringComparison.Ordinal)))
            await tool.SucceedAsync(command.Split(' ')[1..]);
        await tool.WaitForToleranceAsync(1);
        await _pods.KillAsync(1);
        await tool.WaitForMembersAsync(2);
        await AssertServesAsync(2, voters: 3);
    }

    [Fact]
    public async Task A_pod_left_without_a_quorum_logs_the_reason_and_a_rollback_loses_no_data()
    {
        await InstallAsync(3);
        await _pods.KillAsync(1);
        await _pods.Tool.SucceedAsync("create", "/later", "written without member 1", _pods.Server(2));
        await _pods.KillAsync(2, 3);

        await _pods.RenderAsync("replicas=1");
        _pods.Start(1);
        await _pods.LogsAsync(1, "still members: servers 2, 3");
        await _pods.LogsAsync(1, "no response from servers 2, 3");
        Assert.False(await _pods.IsReadyAsync(1));

        await _pods.RenderAsync("replicas=3");
        await _pods.StartAndWaitAsync(2, 3);
        await _pods.ReadyAsync(1);
        await _pods.Tool.SucceedAsync("get", "/later", _pods.Server(1));
    }

    [Fact]
    public async Task After_scaling_down_and_up_again_the_pods_with_leftover_volumes_join_as_non_voting_members()
    {
        await InstallAsync(3);
        await _pods.RenderAsync("replicas=5");
        await _pods.StartAndWaitAsync(4, 5);
        foreach (int id in (int[])[4, 5])
        {
            await _pods.Tool.SucceedAsync(
                "members", "add", $"{id}=127.0.0.1:{_pods.Port(id, "2888")}:{_pods.Port(id, "3888")}",
                $"--client-port={_pods.Port(id, "2181")}", _pods.Server(id));
        }

        await _pods.KillAsync(1, 2);
        await _pods.Tool.SucceedAsync("create", "/five", "written by 3, 4 and 5", _pods.Server(3));
        await _pods.StartAndWaitAsync(1, 2);

        // Member 5 does not learn of its removal.
        await _pods.KillAsync(5);
        await _pods.Tool.SucceedAsync("members", "remove", "5", _pods.Server(1));
        await _pods.Tool.SucceedAsync("members", "remove", "4", _pods.Server(1));
        await _pods.KillAsync(4);
        await _pods.RenderAsync("replicas=3");
        await _pods.RollAsync(3, 2, 1);
        await _pods.Tool.SucceedAsync("get", "/five", _pods.Server(1));

        await _pods.RenderAsync("replicas=5");
        await _pods.StartAndWaitAsync(4, 5);
        await AssertServesAsync(5, voters: 3);
    }

    [Fact]
    public async Task The_ensemble_recovers_automatically_from_one_lost_volume_but_needs_manual_action_after_losing_two()
    {
        await InstallAsync(3);
        await LoseVolumesAsync(3);
        await _pods.StartAndWaitAsync(3);
        await AssertServesAsync(3, voters: 3);

        await LoseVolumesAsync(1, 2);
        _pods.Start(1, 2);
        await _pods.LogsAsync(1, "This member does not vote until");
        await _pods.LogsAsync(2, "This member does not vote until");
        await _pods.KillAsync(1);
        await File.WriteAllTextAsync(Path.Combine(_pods.Volume(1), "initialize"), "", Cancellation);
        await _pods.StartAndWaitAsync(1);
        await AssertServesAsync(2, voters: 3);
    }

    [Fact]
    public async Task Restarted_members_do_not_serve_while_a_voter_in_their_member_list_runs_a_newly_created_ensemble()
    {
        await InstallAsync(3);
        await _pods.KillAsync(2, 3);
        await LoseVolumesAsync(1);
        await _pods.RenderAsync("replicas=1");
        await _pods.StartAndWaitAsync(1);

        await _pods.RenderAsync("replicas=3");
        foreach (int id in (int[])[2, 3])
        {
            _pods.Start(id);
            await _pods.LogsAsync(id, "its voter 1 serves another ensemble");
            Assert.False(await _pods.IsReadyAsync(id));
        }

        await _pods.KillAsync(2, 3);
        await LoseVolumesAsync(1);
        await _pods.StartAndWaitAsync(1, 2, 3);
        await AssertServesAsync(1, voters: 3);
    }

    [Fact]
    public async Task Members_with_a_quorum_stop_serving_when_a_voter_in_their_member_list_comes_back_running_a_different_ensemble()
    {
        await InstallAsync(3);
        await _pods.KillAsync(2, 3);
        await LoseVolumesAsync(1);
        await InstallAsync(1);
        await _pods.KillAsync(1);

        await _pods.RenderAsync("replicas=3");
        await _pods.StartAndWaitAsync(2, 3);
        await _pods.StartAndWaitAsync(1);

        foreach (int id in (int[])[2, 3])
        {
            await _pods.LogsAsync(id, "its voter 1 serves another ensemble");
            await Eventually.HoldsAsync(async () => !await _pods.IsReadyAsync(id), () => $"pod {id} is still ready");
        }

        await AssertServesAsync(1, voters: 1);
    }

    [Fact]
    public async Task Members_restart_from_their_volumes_after_their_addresses_change()
    {
        await InstallAsync(3);
        await _pods.KillAsync(1, 2, 3);

        _pods.Move();
        await _pods.StartAndWaitAsync(1, 2, 3);

        Assert.Contains($"{_pods.Port(3, "2888")}", (await _pods.Tool.SucceedAsync("members", "list", _pods.Server(1))).Output, StringComparison.Ordinal);
        await AssertServesAsync(1, voters: 3);
    }

    [Fact]
    public async Task A_rolling_upgrade_from_the_last_release_persists_the_voter_list_and_can_be_rolled_back()
    {
        await _pods.RenderAsync();
        string configuration = _pods.Configuration;
        _pods.Image = ServerProgram.ReleasedCommand;
        await _pods.StartAndWaitAsync(1, 2, 3);
        await _pods.Tool.SucceedAsync("create", "/kept", "value", _pods.Server(1));

        _pods.Image = ServerProgram.Command;
        await _pods.RollAsync(3, 2, 1);
        await _pods.RenderAsync("replicas=5");
        await _pods.RollAsync(1);
        await AssertServesAsync(1, voters: 3);

        (_pods.Image, _pods.Configuration) = (ServerProgram.ReleasedCommand, configuration);
        await _pods.RollAsync(3, 2, 1);
        await AssertServesAsync(1, voters: 3);
    }

    [Fact]
    public async Task Members_read_their_TLS_certificates_and_session_secret_from_Kubernetes_Secrets()
    {
        using TestAuthority authority = new();
        using X509Certificate2 certificate = authority.Issue("CN=member", TestAuthority.AddLocalNames);
        using ECDsa key = certificate.GetECDsaPrivateKey()!;
        foreach (string secret in (string[])["client-tls", "member-tls"])
        {
            WriteSecret($"{secret}/tls.crt", certificate.ExportCertificatePem());
            WriteSecret($"{secret}/tls.key", key.ExportPkcs8PrivateKeyPem());
            WriteSecret($"{secret}/ca.crt", authority.Root.ExportCertificatePem());
        }

        WriteSecret("session/secret", "sixteen bytes or more");
        await _pods.RenderAsync(
            "tls.client.enabled=true", "tls.client.existingSecret=a", "tls.members.enabled=true", "tls.members.existingSecret=b",
            "sessionSecret.existingSecret=c");
        await _pods.StartAndWaitAsync(1, 2, 3);

        await _pods.Tool.SucceedAsync(
            "create", "/secure", "value", _pods.Server(1), "--tls-ca=secrets/client-tls/ca.crt", "--tls-cert=secrets/client-tls/tls.crt",
            "--tls-key=secrets/client-tls/tls.key");
        (await _pods.Tool.RunAsync("get", "/secure", _pods.Server(1), "--connect-timeout=1s")).Expect(ExitCodes.CannotConnect);
        await _pods.LogsAsync(1, "TLS is required");
        Assert.True(File.Exists(Path.Combine(_pods.Volume(1), "session-passwords")));

        using X509Certificate2 renewed = authority.Issue("CN=member", TestAuthority.AddLocalNames);
        using ECDsa renewedKey = renewed.GetECDsaPrivateKey()!;
        WriteSecret("client-tls/tls.crt", renewed.ExportCertificatePem());
        await _pods.LogsAsync(1, "[502]");
        WriteSecret("client-tls/tls.key", renewedKey.ExportPkcs8PrivateKeyPem());
        await _pods.LogsAsync(1, "[501]");
    }

    [Fact]
    public async Task The_backup_job_replaces_an_existing_file_with_a_verified_backup()
    {
        string[] values = ["replicas=1", "superuser.existingSecret=admin", "backup.enabled=true", "backup.existingClaim=files"];
        await _pods.RenderAsync(values);
        await _pods.StartAndWaitAsync(1);
        string manifests = await HelmChart.RenderAsync(_pods.Tool.Directory, values);
        string[] arguments =
        [
            .. manifests.Split("command: [coordination]\n")[1].Split("env:")[0].Split("- ").Skip(1).Select(argument => argument.Trim().Trim('"')
                .Replace("/backup/", "", StringComparison.Ordinal)
                .Replace("zk-coordination-1.zk-coordination-headless.default.svc.cluster.local:8080", $"127.0.0.1:{_pods.Port(1, "8080")}", StringComparison.Ordinal)),
        ];
        await File.WriteAllTextAsync(_pods.Tool.Directory.Combine("zk-coordination-daily.snapshot.gz"), "yesterday", Cancellation);
        _pods.Tool.Variables.Remove("COORDINATION_USER");

        Assert.Contains("Saved and verified", (await _pods.Tool.SucceedAsync(arguments)).Output, StringComparison.Ordinal);
    }

    public ValueTask DisposeAsync() => _pods.DisposeAsync();

    private async Task InstallAsync(int replicas)
    {
        await _pods.RenderAsync($"replicas={replicas}");
        await _pods.StartAndWaitAsync([.. Enumerable.Range(1, replicas)]);
        await _pods.Tool.SucceedAsync("create", "/kept", "value", _pods.Server(1));
        for (int pod = 2; pod <= replicas; pod++)
            await _pods.Tool.SucceedAsync("get", "/kept", _pods.Server(pod));
    }

    private async Task LoseVolumesAsync(params int[] pods)
    {
        await _pods.KillAsync(pods);
        foreach (int pod in pods)
            Directory.Delete(_pods.Volume(pod), recursive: true);
    }

    private async Task AssertServesAsync(int pod, int voters)
    {
        Assert.Equal("value", (await _pods.Tool.SucceedAsync("get", "/kept", _pods.Server(pod))).Output);
        JsonElement members = (await _pods.Tool.SucceedAsync("members", "list", "--json", _pods.Server(pod))).Json.GetProperty("members");
        Assert.Equal(voters, members.GetArrayLength());
    }

    private void WriteSecret(string name, string text)
    {
        string path = _pods.Tool.Directory.Combine($"secrets/{name}");
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllText(path, text);
        if (!OperatingSystem.IsWindows())
            File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserWrite);
    }
}
