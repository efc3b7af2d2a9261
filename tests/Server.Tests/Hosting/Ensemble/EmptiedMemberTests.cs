using Coordination.Testing;

namespace Coordination.Server.Tests.Hosting.Ensemble;

/// <summary>Three members with a hand-written <c>zoo.cfg</c>, of which one loses its disk.</summary>
public sealed class EmptiedMemberTests : IAsyncDisposable
{
    private const string Awaits = "until it knows the history of server 1.";

    private readonly HostFolders _hosts = new();

    public ValueTask DisposeAsync() => _hosts.DisposeAsync();

    [Fact]
    public async Task An_emptied_member_awaits_the_only_voter_that_has_an_acknowledged_write()
    {
        await LoseTheSecondCopyAsync();

        // The first start leaves an empty snapshot, which the second must not take for data.
        await _hosts.StartAsync(2);
        await _hosts.KillAsync(2);
        await _hosts.StartAsync(2, 3);

        await Eventually.HoldsAsync(async () => HasNamedTheVoter() || await _hosts.HasLeaderAsync(2), _hosts.ToString);
        Assert.False(await _hosts.HasLeaderAsync(2), _hosts.ToString());
        await _hosts.StartAsync(1);
        await _hosts.WaitForZnodeAsync("/late");
    }

    [Fact]
    public async Task With_an_initialize_file_an_emptied_member_votes_at_once()
    {
        await LoseTheSecondCopyAsync();
        _hosts.Touch(2, "data/initialize");

        await _hosts.StartAsync(2, 3);

        await _hosts.WaitForZnodeAsync("/early");
        Assert.False(HasNamedTheVoter());
    }

    private bool HasNamedTheVoter() => _hosts.LogOf(2).Contains(Awaits, StringComparison.Ordinal);

    /// <summary>Leaves all members stopped. Member 1 has both writes, member 2 has no data, and member 3 has only the first write.</summary>
    private async Task LoseTheSecondCopyAsync()
    {
        foreach (int id in (int[])[1, 2, 3])
        {
            _hosts.Deploy(id, 1, 2, 3);
            _hosts.Edit(id, "zoo.cfg", "db.autocreate=no", "");
            _hosts.Edit(id, "zoo.cfg", "reconfigEnabled=true", "");
        }

        // Two of three empty members start the ensemble, and the third joins their leader.
        await StartAndCreateAsync("/early", 1, 3);
        await _hosts.StartAsync(2);
        await _hosts.WaitForLeaderAsync();
        await _hosts.KillAsync(1, 2, 3);

        await StartAndCreateAsync("/late", 1, 2);
        await _hosts.KillAsync(1, 2);
        _hosts.LoseData(2);
    }

    private async Task StartAndCreateAsync(string path, params int[] ids)
    {
        await _hosts.StartAsync(ids);
        await _hosts.WaitForLeaderAsync();
        await _hosts.CreateAsync(path);
    }
}
