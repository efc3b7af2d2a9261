using Coordination.Testing;
using static Coordination.Cli.Slow.Tests.Ensembles.NamedHosts;

namespace Coordination.Cli.Slow.Tests.Ensembles;

/// <summary>Changes members whose certificates have only DNS names, so that an unlisted server is rejected.</summary>
[Collection(nameof(Exclusive))]
public sealed class NamedMemberTests
{
    [Fact]
    public async Task A_voter_joins_released_servers_beside_a_dead_voter()
    {
        await using NamedHosts hosts = await CreateAsync();
        hosts.Server = ServerProgram.ReleasedCommand;
        await hosts.InitAsync(members: 3);
        await hosts.KillAsync(1);
        await hosts.WaitForVotersAsync(2);
        await hosts.SucceedAsync($"members prepare {LineOf(4)}");
        await hosts.DeployAsync(4);

        await hosts.SucceedAsync($"members add {LineOf(4)}");

        Assert.Equal("1 voter, 2 voter, 3 voter, 4 voter", await hosts.MembersAsync());
        await hosts.SucceedAsync("create /needs-the-new-vote");
    }

    [Fact]
    public async Task A_restored_server_grows_also_if_the_new_members_folder_was_moved_away()
    {
        await using NamedHosts hosts = await CreateAsync();
        await hosts.InitAsync(members: 1);
        await hosts.SucceedAsync("backup first.snapshot");
        await hosts.KillAsync(1);
        await hosts.SucceedAsync("restore first.snapshot --data-dir host-1/data --overwrite");
        await hosts.ServeAsync(1);
        await Eventually.HoldsAsync(async () => (await hosts.RunAsync("end-hold --yes")).ExitCode == ExitCodes.Success, hosts.ToString);
        await hosts.SucceedAsync($"members prepare {LineOf(2)}");
        await hosts.DeployAsync(2);
        await hosts.ShellAsync("rm -r ensemble/member-2");

        string added = await hosts.SucceedAsync($"members add {LineOf(2)}");

        Assert.Equal("1 voter, 2 voter", await hosts.MembersAsync());
        Assert.Contains("Add its addresses to your contexts", added, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_failed_or_interrupted_addition_is_undone_and_a_killed_one_can_be_repeated()
    {
        string add = $"members add {LineOf(3)}";
        await using NamedHosts hosts = await CreateAsync();
        hosts.Server = ServerProgram.ReleasedCommand;
        await hosts.InitAsync(members: 1);
        await hosts.SucceedAsync($"members prepare {LineOf(3)}");
        Assert.Contains("election port", await hosts.ExpectAsync(ExitCodes.CheckFailed, add), StringComparison.Ordinal);
        await hosts.SucceedAsync("cert issue member-3 --host zk4.example --yes");
        await hosts.DeployAsync(3);

        Assert.Contains("name zk3.example", await hosts.ExpectAsync(ExitCodes.CheckFailed, $"{add} --wait 1s"), StringComparison.Ordinal);
        Assert.Equal("1 voter", await hosts.MembersAsync());
        await SignalAsync(PosixSignalNumber.Terminate);
        Assert.Equal("1 voter", await hosts.MembersAsync());
        await SignalAsync(PosixSignalNumber.Kill);
        await hosts.SucceedAsync("members remove 3");
        Assert.Equal("1 voter", await hosts.MembersAsync());

        await SignalAsync(PosixSignalNumber.Kill);
        await hosts.ServeAsync(1);
        await hosts.SucceedAsync("cert issue member-3 --host zk3.example --yes");
        await hosts.DeployAsync(3);
        await hosts.SucceedAsync(add);
        await hosts.SucceedAsync(add);

        // A member connects back to a server with a lower id, and then needs that id in its list.
        await hosts.SucceedAsync($"members prepare {LineOf(2)}");
        await hosts.DeployAsync(2);
        await hosts.SucceedAsync($"members add {LineOf(2)}");
        await hosts.ServeAsync(3);
        await hosts.WaitForVotersAsync(3);
        Assert.Equal("1 voter, 2 voter, 3 voter", await hosts.MembersAsync());

        async Task SignalAsync(PosixSignalNumber signal)
        {
            RunningProcess tool = hosts.StartTool(add);
            await tool.WaitForTextAsync("without a vote", Hang.Limit, Cancellation);
            tool.Signal(signal);
            await tool.WaitForExitAsync(Cancellation);
        }
    }

    [Fact]
    public async Task With_certificates_bound_to_ids_a_voter_joins_only_if_the_new_quorum_does_not_need_it()
    {
        await using NamedHosts hosts = await CreateAsync();
        hosts.ServerArguments = [.. hosts.ServerArguments, "-Dcoordination.bindCertificateToServerId=true"];
        await hosts.InitAsync(members: 3);
        await hosts.KillAsync(1);
        await hosts.WaitForVotersAsync(2);
        await hosts.SucceedAsync($"members prepare {LineOf(4)}");
        await hosts.DeployAsync(4);

        Assert.Contains("needs its vote", await hosts.ExpectAsync(ExitCodes.CheckFailed, $"members add {LineOf(4)} --wait 12s"), StringComparison.Ordinal);
        await hosts.SucceedAsync("members remove 1");
        await hosts.SucceedAsync($"members add {LineOf(4)}");

        Assert.Equal("2 voter, 3 voter, 4 voter", await hosts.MembersAsync());
    }

    [Fact]
    public async Task The_context_and_its_saved_copy_follow_a_member_that_moves()
    {
        await using NamedHosts hosts = await CreateAsync();
        await hosts.InitAsync(members: 3);
        await hosts.KillAsync(1);
        await hosts.WaitForVotersAsync(2);
        await hosts.SucceedAsync("cert issue member-1 --host zk4.example --yes");
        await hosts.ShellAsync("sed -i s/zk1.example/zk4.example/ ensemble/member-1/zoo.cfg");

        await hosts.SucceedAsync("members add 1=zk4.example:2888:3888 --replace");

        string context = await File.ReadAllTextAsync(hosts.Directory.Combine("ensemble/context.json"), Cancellation);
        Assert.DoesNotContain("zk1.example", context, StringComparison.Ordinal);
        Assert.Contains("https://zk4.example:8443", context, StringComparison.Ordinal);
        await hosts.DeployAsync(1, host: 4);
        await hosts.WaitForVotersAsync(3);
        await hosts.SucceedAsync("app add orders");
    }

    [Fact]
    public async Task A_server_with_retired_roots_is_named_and_refused_until_its_host_has_the_current_ones()
    {
        const string Stale = "member-2 has retired roots";
        await using NamedHosts hosts = await CreateAsync();
        await hosts.InitAsync(members: 1);
        await hosts.SucceedAsync($"members prepare {LineOf(2)}");
        await hosts.ShellAsync("cp -R ensemble/member-2 old; ln -sf \"$PWD\"/ensemble/member-1/*.pem host-1");
        foreach (string step in (string[])["start", "issue", "switch"])
            await hosts.SucceedAsync($"authority {step} --wait 2m");
        Assert.DoesNotContain("retired", await hosts.SucceedAsync("cert renew member-1"), StringComparison.Ordinal);

        string finished = await hosts.SucceedAsync("authority finish --wait 2m");

        Assert.Contains(Stale, finished, StringComparison.Ordinal);
        Assert.DoesNotContain("member-1 has", finished, StringComparison.Ordinal);
        await hosts.ShellAsync("diff -r old ensemble/member-2");
        Assert.Contains(Stale, await hosts.SucceedAsync("cert issue member-2 --host zk2.example --yes"), StringComparison.Ordinal);
        Assert.Contains(Stale, await hosts.SucceedAsync("cert renew member-2"), StringComparison.Ordinal);
        string before = await hosts.SucceedAsync("members list --json");
        await RefuseAsync("--observer", Stale);

        // Correcting only the folder, or only appending the new roots, leaves the old keys their access.
        await hosts.DeployAsync(2);
        await hosts.ShellAsync("cp ensemble/member-1/*-ca.pem ensemble/member-2");
        await RefuseAsync("", "trusts only retired roots");
        await hosts.ShellAsync("mv ensemble/member-2 moved");
        await RefuseAsync("", "trusts only retired roots");
        await hosts.ShellAsync("mv moved ensemble/member-2");
        string findings = await hosts.ExpectAsync(ExitCodes.CheckFailed, "doctor --context production --server zk1.example:2281,zk2.example:2281");
        Assert.Contains("retired roots", findings, StringComparison.Ordinal);
        await hosts.ShellAsync("for file in members-ca.pem clients-ca.pem; do cat host-1/$file >> host-2/$file; done");
        await hosts.ServeAsync(2);
        await RefuseAsync("", "still trusts retired roots");
        Assert.Equal(before, await hosts.SucceedAsync("members list --json"));

        // A server that does not answer is no evidence.
        await hosts.KillAsync(2);
        await hosts.SucceedAsync($"members add {LineOf(2)} --observer");
        await hosts.SucceedAsync("members remove 2");

        // Neither is a stale folder, or a root from elsewhere, if the server has the current roots.
        await hosts.SucceedAsync("init other");
        await hosts.ShellAsync("cp old/*-ca.pem ensemble/member-2; cp host-1/*-ca.pem host-2; cat other/ca.pem >> host-2/clients-ca.pem");
        await hosts.ServeAsync(2);
        await hosts.SucceedAsync($"members add {LineOf(2)}");

        async Task RefuseAsync(string options, string reason) =>
            Assert.Contains(reason, await hosts.ExpectAsync(ExitCodes.CheckFailed, $"members add {LineOf(2)} {options}"), StringComparison.Ordinal);
    }
}
