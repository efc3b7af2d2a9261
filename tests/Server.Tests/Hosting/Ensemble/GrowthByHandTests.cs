using Coordination.Server.Configuration;
using Coordination.Testing;

namespace Coordination.Server.Tests.Hosting.Ensemble;

/// <summary>Grows one server to three by editing files, and then gives it its first settings again.</summary>
public sealed class GrowthByHandTests : IAsyncDisposable
{
    private const string Permission = "data/lead-alone";
    private const string Record = "data/members.local";

    private readonly HostFolders _hosts = new();

    public enum First
    {
        Standalone,
        OneVoter,
    }

    public ValueTask DisposeAsync() => _hosts.DisposeAsync();

    [Theory]
    [InlineData(First.Standalone, false)]
    [InlineData(First.OneVoter, false)]
    [InlineData(First.Standalone, true)]
    [InlineData(First.OneVoter, true)]
    public async Task A_former_member_refuses_to_serve_alone_and_can_still_rejoin(First first, bool usesVariables)
    {
        _hosts.UsesVariables = usesVariables;
        await GrowAndRedeployAsync(first);

        await AssertRefusedAsync();
        await AssertRefusedAsync();

        Deploy(1, 1, 2, 3);
        await _hosts.StartAsync(1);
        await _hosts.WaitForLeaderAsync();
        await _hosts.CreateAsync("/rejoined");
        AssertQuiet();
    }

    [Theory]
    [InlineData(First.Standalone)]
    [InlineData(First.OneVoter)]
    public async Task After_a_power_failure_it_refuses_to_serve_alone_before_the_others_have_started(First first)
    {
        await GrowAndRedeployAsync(first);
        await _hosts.KillAsync(2, 3);

        await AssertRefusedAsync();
    }

    [Fact]
    public async Task Turning_reconfiguration_on_without_a_file_does_not_let_it_serve_alone()
    {
        _hosts.UsesVariables = true;
        await GrowAndRedeployAsync(First.OneVoter);

        _hosts.Deploy(1, 1);

        await AssertRefusedAsync();
    }

    [Theory]
    [InlineData(First.Standalone)]
    [InlineData(First.OneVoter)]
    public async Task The_permission_is_needed_only_once(First first)
    {
        await GrowAndRedeployAsync(first);
        _hosts.Touch(1, Permission);

        await _hosts.StartAsync(1);

        Assert.False(File.Exists(_hosts.PathOf(1, Permission)));
        await _hosts.KillAsync(1);
        await _hosts.StartAsync(1);
        AssertQuiet();
    }

    [Fact]
    public async Task A_copy_in_another_directory_or_on_another_host_needs_the_permission_too()
    {
        await GrowAndRedeployAsync(First.Standalone);
        _hosts.CopyFrom(_hosts.PathOf(1, ""), 4);
        _hosts.Edit(1, Record, "host=", "host=other-");
        await AssertRefusedAsync();

        _hosts.Edit(1, "zoo.cfg", _hosts.PathOf(1, "data"), _hosts.PathOf(4, "data"));
        await AssertRefusedAsync();

        _hosts.Touch(4, Permission);
        await _hosts.StartAsync(1);
        await _hosts.WaitForZnodeAsync("/written");
    }

    [Fact]
    public async Task A_restore_clears_the_record()
    {
        await GrowAndRedeployAsync(First.Standalone);

        _hosts.RestoreInPlace(1);
        await _hosts.StartAsync(1);

        AssertQuiet();
    }

    [Theory]
    [InlineData("")]
    [InlineData("myid=1\nhost=a\npath=b\nserver.1=damaged")]
    public async Task A_damaged_record_causes_only_a_warning(string text)
    {
        DeployFirst(First.Standalone);
        _hosts.Touch(1, "data/initialize");
        await File.WriteAllTextAsync(_hosts.PathOf(1, Record), text);

        await _hosts.StartAsync(1);

        Assert.Contains("members.local' is damaged", _hosts.LogOf(1), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_standalone_start_is_also_refused_after_a_reconfiguration_and_after_the_server_is_removed()
    {
        await _hosts.GrowAsync();
        await _hosts.KillAsync(1);
        DeployFirst(First.Standalone);
        await AssertRefusedAsync();

        _hosts.Deploy(1, 1);
        await _hosts.StartAsync(1);
        await _hosts.WaitForAsync(1, 2, 3);
        await _hosts.RemoveAsync(1);
        DeployFirst(First.Standalone);

        await AssertRefusedAsync();
    }

    [Fact]
    public async Task A_server_that_shrank_to_one_starts_even_if_an_earlier_release_left_the_record_unchanged()
    {
        await _hosts.GrowAsync();
        string record = await File.ReadAllTextAsync(_hosts.PathOf(1, Record));
        await _hosts.RemoveAsync(3);
        await _hosts.RemoveAsync(2);
        await _hosts.KillAsync(1);
        await File.WriteAllTextAsync(_hosts.PathOf(1, Record), record);

        await _hosts.StartAsync(1);

        AssertQuiet();
    }

    /// <summary>Leaves members 2 and 3 running, and member 1 stopped with its first settings.</summary>
    private async Task GrowAndRedeployAsync(First first)
    {
        DeployFirst(first);
        _hosts.Touch(1, "data/initialize");
        await _hosts.StartAsync(1);
        await _hosts.CreateAsync("/written");
        AssertQuiet();
        await _hosts.KillAsync(1);

        foreach (int id in (int[])[1, 2, 3])
            Deploy(id, 1, 2, 3);
        _hosts.Touch(2, "data/initialize");
        await _hosts.StartAsync(1, 2, 3);
        await _hosts.WaitForLeaderAsync();
        await _hosts.KillAsync(1);
        DeployFirst(first);
    }

    private void Deploy(int id, params int[] listed)
    {
        _hosts.Deploy(id, listed);
        _hosts.Edit(id, "zoo.cfg", "reconfigEnabled=true", "");
    }

    private void DeployFirst(First first)
    {
        Deploy(1, 1);
        if (first == First.Standalone)
            _hosts.Edit(1, "zoo.cfg", "standaloneEnabled=false", "");
    }

    private async Task AssertRefusedAsync()
    {
        var refusal = await Assert.ThrowsAsync<ServerConfigurationException>(() => _hosts.StartAsync(1));
        Assert.Matches(@"server 2 \(127.*server 3 \(127.*lead-alone", refusal.Message);
    }

    private void AssertQuiet() => Assert.DoesNotContain("lead-alone", _hosts.LogOf(1), StringComparison.Ordinal);
}
