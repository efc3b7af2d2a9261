using Coordination.Server.Configuration;
using Coordination.Server.Tests.Runtime.Backup;

namespace Coordination.Server.Tests.Hosting.Ensemble;

/// <summary>Puts the files with which one server first started back on its host, after the members have changed.</summary>
public sealed class OutdatedFileTests : IAsyncDisposable
{
    private const string Permission = "data/lead-alone";
    private const string Record = "data/members.last";

    private readonly HostFolders _hosts = new();

    public enum Change
    {
        Grown,
        ShrunkToFirst,
        ShrunkToSecond,
        FirstReplaced,
        FirstReplacedWhileDown,
        Restored,
    }

    [Flags]
    public enum Slip
    {
        None = 0,
        ZooCfg = 1,
        Initialize = 2,

        /// <summary>The deployment also deletes the files that the server has written beside <c>zoo.cfg</c>.</summary>
        CleanFolder = 4,
        LostData = 8,

        /// <summary>The data is as release 0.6.0 left it, without a record of the members.</summary>
        NoRecord = 16,

        /// <summary>The other members get their first files back too, and all restart together.</summary>
        AllHosts = 32,
    }

    public ValueTask DisposeAsync() => _hosts.DisposeAsync();

    [Theory]
    [InlineData(Change.Grown, Slip.ZooCfg)]
    [InlineData(Change.Grown, Slip.Initialize)]
    [InlineData(Change.Grown, Slip.ZooCfg | Slip.Initialize | Slip.CleanFolder)]
    [InlineData(Change.Grown, Slip.ZooCfg | Slip.CleanFolder | Slip.NoRecord)]
    [InlineData(Change.Grown, Slip.ZooCfg | Slip.Initialize | Slip.AllHosts)]
    [InlineData(Change.Grown, Slip.ZooCfg | Slip.AllHosts | Slip.NoRecord)]
    [InlineData(Change.Grown, Slip.LostData)]
    [InlineData(Change.Grown, Slip.ZooCfg | Slip.LostData)]
    [InlineData(Change.Grown, Slip.ZooCfg | Slip.Initialize | Slip.LostData)]
    [InlineData(Change.ShrunkToFirst, Slip.ZooCfg | Slip.Initialize)]
    [InlineData(Change.ShrunkToFirst, Slip.ZooCfg | Slip.CleanFolder | Slip.NoRecord)]
    [InlineData(Change.ShrunkToSecond, Slip.ZooCfg | Slip.Initialize)]
    [InlineData(Change.ShrunkToSecond, Slip.ZooCfg | Slip.Initialize | Slip.LostData)]
    [InlineData(Change.FirstReplaced, Slip.ZooCfg | Slip.Initialize | Slip.CleanFolder)]
    [InlineData(Change.FirstReplaced, Slip.ZooCfg | Slip.Initialize | Slip.LostData)]
    [InlineData(Change.FirstReplacedWhileDown, Slip.ZooCfg | Slip.Initialize)]
    [InlineData(Change.Restored, Slip.Initialize)]
    [InlineData(Change.Restored, Slip.ZooCfg | Slip.Initialize | Slip.CleanFolder)]
    [InlineData(Change.Restored, Slip.ZooCfg | Slip.NoRecord)]
    public async Task A_member_with_outdated_files_joins_the_ensemble_and_leads_alone_only_if_it_is_the_only_voter(Change change, Slip slip)
    {
        long[] voters = await ApplyAsync(change);
        int[] others = [.. _hosts.Running.Except([1])];
        await _hosts.KillAsync(_hosts.Running);

        Apply(slip);
        await _hosts.StartAsync(1);

        Assert.Equal(voters is [1], await _hosts.CanLeadAloneAsync(1));
        await _hosts.StartAsync(others);
        await _hosts.WaitForAsync(voters);
        await _hosts.WaitForZnodeAsync("/written");
        Assert.Equal(slip.HasFlag(Slip.ZooCfg) && voters is not [1], _hosts.LogOf(1).Contains("lead-alone", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_member_that_rejoined_with_an_outdated_file_does_not_lead_alone_after_it_loses_its_data()
    {
        await ApplyAsync(Change.Grown);
        await _hosts.KillAsync(1);
        Apply(Slip.ZooCfg | Slip.CleanFolder);
        await _hosts.StartAsync(1);

        // This also waits until the member has rewritten its zoo.cfg.
        await _hosts.WaitForAsync(1, 2, 3);

        Assert.False(await RedeployAsync(Slip.LostData | Slip.Initialize));
        await _hosts.WaitForAsync(1, 2, 3);
        await _hosts.WaitForZnodeAsync("/written");
    }

    /// <summary>The member that is down may have the only other copy of a write that the emptied member acknowledged.</summary>
    [Fact]
    public async Task The_initialize_file_of_an_outdated_folder_gives_an_empty_member_no_vote()
    {
        await ApplyAsync(Change.Grown);
        await _hosts.KillAsync(1, 2, 3);

        Apply(Slip.ZooCfg | Slip.Initialize | Slip.LostData);
        await _hosts.StartAsync(1);

        Assert.Contains("first give it a zoo.cfg with the current members", _hosts.LogOf(1), StringComparison.Ordinal);
        Assert.False(File.Exists(_hosts.PathOf(1, "data/initialize")));
    }

    [Fact]
    public async Task An_empty_member_with_an_outdated_folder_names_both_files_that_begin_a_new_ensemble()
    {
        await ApplyAsync(Change.Grown);
        await _hosts.KillAsync(1, 2, 3);
        Apply(Slip.ZooCfg | Slip.Initialize | Slip.LostData);
        await _hosts.StartAsync(1);
        Assert.Contains("create that file again, together with 'lead-alone'", _hosts.LogOf(1), StringComparison.Ordinal);

        await _hosts.KillAsync(1);
        _hosts.Touch(1, "data/initialize");
        _hosts.Touch(1, Permission);
        await _hosts.StartAsync(1);

        Assert.True(await _hosts.CanLeadAloneAsync(1));
    }

    [Fact]
    public async Task An_empty_host_that_lists_only_itself_stays_out_and_names_the_member_list_as_a_cause()
    {
        _hosts.Deploy(1, 1);

        await _hosts.StartAsync(1);

        Assert.False(await _hosts.CanLeadAloneAsync(1));
        Assert.Contains("If the ensemble has other members, list them", _hosts.LogOf(1), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_file_with_three_voters_overrides_a_list_that_has_shrunk_and_the_member_says_so()
    {
        await ApplyAsync(Change.ShrunkToFirst);
        await _hosts.KillAsync(1);

        _hosts.Deploy(1, 1, 2, 3);
        await _hosts.StartAsync(1);

        Assert.False(await _hosts.CanLeadAloneAsync(1));
        Assert.Contains("zoo.cfg' is used", _hosts.LogOf(1), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Change.Grown, Slip.ZooCfg)]
    [InlineData(Change.Grown, Slip.ZooCfg | Slip.CleanFolder | Slip.NoRecord)]
    [InlineData(Change.FirstReplaced, Slip.ZooCfg)]
    public async Task One_file_lets_a_survivor_lead_alone_also_after_later_deployments_until_it_grows_again(Change change, Slip slip)
    {
        await ApplyAsync(change);
        await _hosts.KillAsync(_hosts.Running);
        Apply(slip);
        await _hosts.StartAsync(1);
        await _hosts.KillAsync(1);

        _hosts.Touch(1, Permission);
        await _hosts.StartAsync(1);

        await _hosts.WaitForAsync(1);
        await _hosts.WaitForZnodeAsync("/written");
        Assert.False(File.Exists(_hosts.PathOf(1, Permission)));
        Assert.True(await RedeployAsync(Slip.ZooCfg | Slip.CleanFolder));

        await _hosts.WaitForAsync(1);
        _hosts.LoseData(2);
        _hosts.DeleteSettings(2);
        await _hosts.AddAsync(2, 1, 2);
        Assert.False(await RedeployAsync(Slip.ZooCfg));
    }

    [Fact]
    public async Task A_survivor_whose_current_dynamic_file_is_edited_needs_the_permission_once_also_after_an_upgrade_with_a_deployment()
    {
        await ApplyAsync(Change.Grown);
        await _hosts.KillAsync(1, 2, 3);
        string dynamic = File.ReadAllLines(_hosts.PathOf(1, "zoo.cfg"))[^1].Split('=', 2)[1];

        await File.WriteAllTextAsync(dynamic, $"server.1={_hosts.LineOf(1)}\n");
        await Assert.ThrowsAsync<ServerConfigurationException>(() => _hosts.StartAsync(1));
        _hosts.Touch(1, Permission);
        await _hosts.StartAsync(1);

        await _hosts.WaitForAsync(1);
        Assert.True(await RedeployAsync(Slip.ZooCfg | Slip.NoRecord));
        Assert.DoesNotContain("lead-alone", _hosts.LogOf(1), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_server_that_shrank_to_one_after_a_rollback_leads_alone_although_its_record_has_three_voters()
    {
        await ApplyAsync(Change.Grown);
        string record = await File.ReadAllTextAsync(_hosts.PathOf(1, Record));
        await _hosts.RemoveAsync(3);
        await _hosts.RemoveAsync(2);

        await File.WriteAllTextAsync(_hosts.PathOf(1, Record), record);

        Assert.True(await RedeployAsync(Slip.ZooCfg));
    }

    [Fact]
    public async Task A_new_ensemble_on_the_host_of_a_former_member_needs_the_permission_only_once()
    {
        await ApplyAsync(Change.Grown);
        await _hosts.KillAsync(1, 2, 3);
        Apply(Slip.ZooCfg | Slip.Initialize | Slip.LostData);
        _hosts.Touch(1, Permission);

        await _hosts.StartAsync(1);

        await _hosts.CreateAsync("/new");
        Assert.True(await RedeployAsync(Slip.ZooCfg));
    }

    [Theory]
    [InlineData(Slip.NoRecord, "200000000")]
    [InlineData(Slip.NoRecord | Slip.ZooCfg, "900000000")]
    [InlineData(Slip.ZooCfg, "200000000")]
    public async Task A_server_that_never_grew_ignores_the_dynamic_files_of_an_earlier_trial(Slip slip, string version)
    {
        _hosts.Deploy(1, 1);
        _hosts.Touch(1, "data/initialize");
        await _hosts.StartAsync(1);
        await _hosts.CreateAsync("/first-epoch");
        await RedeployAsync(Slip.None);
        await _hosts.CreateAsync("/second-epoch");

        await File.WriteAllTextAsync(_hosts.PathOf(1, "zoo.cfg.dynamic.100000002"), $"server.1={_hosts.LineOf(1)}\nserver.2={_hosts.LineOf(2)}\n");
        await File.WriteAllTextAsync(_hosts.PathOf(1, $"zoo.cfg.dynamic.{version}"), $"server.1={_hosts.LineOf(1)}\nserver.3={_hosts.LineOf(3)}\n");
        await File.WriteAllTextAsync(_hosts.PathOf(1, "zoo.cfg.dynamic.a00000007"), "server.1=damaged");

        Assert.True(await RedeployAsync(slip));
    }

    [Theory]
    [InlineData(Slip.ZooCfg, "200000019")]
    [InlineData(Slip.ZooCfg | Slip.NoRecord, "200000019")]
    [InlineData(Slip.ZooCfg | Slip.NoRecord, "200000000")]
    public async Task The_dynamic_file_of_an_earlier_trial_does_not_let_a_grown_server_lead_alone(Slip slip, string version)
    {
        await ApplyAsync(Change.Grown);

        await File.WriteAllTextAsync(_hosts.PathOf(1, $"zoo.cfg.dynamic.{version}"), $"server.1={_hosts.LineOf(1)}\n");

        Assert.False(await RedeployAsync(slip));
    }

    [Fact]
    public async Task A_permission_that_is_not_needed_is_deleted_and_does_not_apply_later()
    {
        await ApplyAsync(Change.Grown);
        _hosts.Touch(1, Permission);

        Assert.False(await RedeployAsync(Slip.None));

        Assert.Contains("had no effect", _hosts.LogOf(1), StringComparison.Ordinal);
        Assert.False(await RedeployAsync(Slip.ZooCfg));
    }

    /// <summary>At another address, the server may run on a copy of the data, and would take part in the ensemble as a second member 1.</summary>
    [Theory]
    [InlineData(Slip.ZooCfg, "address")]
    [InlineData(Slip.ZooCfg | Slip.CleanFolder | Slip.NoRecord, "address")]
    [InlineData(Slip.ZooCfg, "reconfigEnabled")]
    public async Task A_member_that_cannot_rejoin_refuses_to_start_until_it_may_lead_alone(Slip slip, string cause)
    {
        await ApplyAsync(Change.Grown);
        await _hosts.KillAsync(1, 2, 3);
        Apply(slip);
        if (cause == "address")
            _hosts.Edit(1, "zoo.cfg", _hosts.LineOf(1), _hosts.LineOf(4));
        else
            _hosts.Edit(1, "zoo.cfg", "reconfigEnabled=true", "");

        var refusal = await Assert.ThrowsAsync<ServerConfigurationException>(() => _hosts.StartAsync(1));

        Assert.Contains(cause, refusal.Message, StringComparison.Ordinal);
        Assert.Contains("lead-alone", refusal.Message, StringComparison.Ordinal);
        _hosts.Touch(1, Permission);
        await _hosts.StartAsync(1);
        Assert.True(await RedeployAsync(Slip.None));
    }

    [Fact]
    public async Task A_standalone_server_starts_on_a_members_data_with_the_permission()
    {
        await ApplyAsync(Change.Grown);
        await _hosts.KillAsync(1, 2, 3);
        Apply(Slip.ZooCfg);
        _hosts.Edit(1, "zoo.cfg", "standaloneEnabled=false", "");
        _hosts.Touch(1, Permission);

        await _hosts.StartAsync(1);

        await _hosts.WaitForZnodeAsync("/written");
        await _hosts.CreateAsync("/standalone");
    }

    [Fact]
    public async Task The_initialize_file_restores_a_quorum_after_two_members_have_lost_their_data()
    {
        await ApplyAsync(Change.Grown);
        await _hosts.KillAsync(1, 2, 3);
        foreach (int id in (int[])[1, 2])
        {
            _hosts.LoseData(id);
            _hosts.Deploy(id, 1, 2, 3);
        }

        _hosts.Touch(1, "data/initialize");
        await _hosts.StartAsync(3, 1, 2);

        await _hosts.WaitForAsync(1, 2, 3);
        await _hosts.WaitForZnodeAsync("/written");
    }

    /// <summary>Restarts the first member, and returns whether it can then lead alone.</summary>
    private async Task<bool> RedeployAsync(Slip slip)
    {
        await _hosts.KillAsync(1);
        Apply(slip);
        await _hosts.StartAsync(1);
        return await _hosts.CanLeadAloneAsync(1);
    }

    /// <summary>Grows one server to three, makes the change, and returns the voters.</summary>
    private async Task<long[]> ApplyAsync(Change change)
    {
        await _hosts.GrowAsync();
        await _hosts.CreateAsync("/written");
        switch (change)
        {
            case Change.ShrunkToFirst:
                await _hosts.RemoveAsync(3);
                await _hosts.RemoveAsync(2);
                return [1];
            case Change.ShrunkToSecond:
                await _hosts.RemoveAsync(3);
                await _hosts.RemoveAsync(1);
                return [2];
            case Change.FirstReplaced:
                await _hosts.AddAsync(4, 1, 2, 3, 4);
                await _hosts.RemoveAsync(1);
                return [2, 3, 4];
            case Change.FirstReplacedWhileDown:
                await _hosts.KillAsync(1);
                await _hosts.AddAsync(4, 1, 2, 3, 4);
                await _hosts.RemoveAsync(1);
                return [2, 3, 4];
            case Change.Restored:
                await _hosts.RestoreAsync();
                await _hosts.WaitForAsync(1, 2, 3);
                return [1, 2, 3];
            case Change.Grown:
            default:
                return [1, 2, 3];
        }
    }

    private void Apply(Slip slip)
    {
        if (slip.HasFlag(Slip.CleanFolder))
            _hosts.DeleteSettings(1);
        if (slip.HasFlag(Slip.NoRecord))
            File.Delete(_hosts.PathOf(1, Record));
        if (slip.HasFlag(Slip.LostData))
            _hosts.LoseData(1);
        if (slip.HasFlag(Slip.ZooCfg))
            _hosts.Deploy(1, 1);
        if (slip.HasFlag(Slip.Initialize))
            _hosts.Touch(1, "data/initialize");
        if (!slip.HasFlag(Slip.AllHosts))
            return;

        _hosts.Deploy(2, 1, 2);
        _hosts.Deploy(3, 1, 3);
    }
}
