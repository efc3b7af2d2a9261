using Coordination.Protocol;
using Coordination.Server.Configuration;
using Coordination.Testing;

namespace Coordination.Server.Tests.Hosting.Ensemble;

/// <summary>Each member lists itself as 0.0.0.0, so the list that the first leader commits has no address for that leader.</summary>
public sealed class WildcardMemberTests : IAsyncDisposable
{
    private readonly HostFolders _hosts = new();

    public ValueTask DisposeAsync() => _hosts.DisposeAsync();

    [Fact]
    public async Task A_member_joins_when_it_starts_late_and_after_each_kind_of_restart()
    {
        await StartLeaderAsync();

        Deploy(1);
        await RestartAsync();
        Assert.Contains("server.3=0.0.0.0:", await File.ReadAllTextAsync(_hosts.PathOf(1, "zoo.cfg.dynamic.100000000")), StringComparison.Ordinal);

        // Its zoo.cfg now points to the leader's list. The second restart shows that the first did not lose the address.
        await RestartAsync();
        await RestartAsync();

        await _hosts.KillAsync(1);
        _hosts.DeleteSettings(1);
        Deploy(1);
        await RestartAsync();
        await _hosts.CreateAsync("/written");
    }

    [Fact]
    public void Only_the_wildcards_of_other_members_are_replaced_and_the_quorum_rules_stay()
    {
        const string Rules = "group.1=1:2:3:4\nweight.2=5\nversion=100000000\n";
        var received = QuorumConfiguration.Parse(Rules + "server.1=0.0.0.0:1:2\nserver.2=[::]:1:2\nserver.3=moved:1:2\nserver.4=0.0.0.0:1:2");
        var listed = QuorumConfiguration.Parse("server.1=a:1:2\nserver.2=b:3:4:observer\nserver.3=c:1:2");

        QuorumConfiguration dialed = WildcardAddress.Replace(received, listed, ownId: 1);

        var expected = QuorumConfiguration.Parse(Rules + "server.1=0.0.0.0:1:2\nserver.2=b:3:4\nserver.3=moved:1:2\nserver.4=0.0.0.0:1:2");
        Assert.Equal(expected.ToString(), dialed.ToString());
    }

    [Fact]
    public async Task A_member_that_knows_no_other_address_names_the_remedy()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "Windows does not route 0.0.0.0 to loopback, so the member would not learn of the leader.");
        await StartLeaderAsync();
        Deploy(1);
        ListAsWildcard(1, member: 3);

        await _hosts.StartAsync(1);

        await Eventually.HoldsAsync(
            () => _hosts.LogOf(1).Contains("List the real address as server.3", StringComparison.Ordinal), _hosts.ToString);
    }

    private async Task StartLeaderAsync()
    {
        foreach (int id in (int[])[3, 2])
        {
            Deploy(id);
            _hosts.Touch(id, "data/initialize");
            await _hosts.StartAsync(id);
        }

        await _hosts.WaitForAsync(1, 2, 3);
    }

    private async Task RestartAsync()
    {
        await _hosts.KillAsync(1);
        await _hosts.StartAsync(1);
        await _hosts.WaitForAsync(1, 2, 3);
    }

    private void Deploy(int id)
    {
        _hosts.Deploy(id, 1, 2, 3);
        ListAsWildcard(id, member: id);
    }

    private void ListAsWildcard(int id, int member) => _hosts.Edit(id, "zoo.cfg", $"server.{member}=127.0.0.1", $"server.{member}=0.0.0.0");
}
