using Coordination.Protocol;
using Coordination.Server.Tests.Network.PeerChecks;
using Coordination.Testing;
using Microsoft.Extensions.Logging;

namespace Coordination.Server.Tests.Hosting;

public sealed class OneVoterTests : IAsyncDisposable
{
    private readonly CheckedEnsemble _ensemble = new()
    {
        Configure = static (id, options) =>
        {
            options.ReconfigEnabled = true;
            options.Security.SkipAccessLists = true;
            options.Ensemble.StandaloneEnabled = false;
            foreach (int other in Enumerable.Range(2, 2).Where(other => other != id))
                options.Ensemble.Servers.Remove(other);
        },
    };

    public ValueTask DisposeAsync() => _ensemble.DisposeAsync();

    [Fact]
    public async Task Server_that_has_always_been_the_only_voter_logs_information()
    {
        Assert.Equal(LogLevel.Information, await StartFirstAsync());
        await _ensemble.WaitForServiceAsync(1);
        await _ensemble.Hosts[1].DisposeAsync();

        Assert.Equal(LogLevel.Information, await StartFirstAsync());
    }

    [Fact]
    public async Task Only_voter_warns_after_the_ensemble_has_shrunk()
    {
        await GrowAsync();
        await ReconfigureAsync(new ReconfigRequest(null, "2", null, -1));
        await StopAllAsync();

        Assert.Equal(LogLevel.Warning, await StartFirstAsync());
    }

    [Fact]
    public async Task Only_voter_warns_if_its_data_lists_other_voters()
    {
        await GrowAsync();
        await StopAllAsync();
        _ensemble.Configure += static (_, options) => File.Delete(Path.Combine(options.DataDirectory, "ensemble.dynamic"));

        Assert.Equal(LogLevel.Warning, await StartFirstAsync());
    }

    /// <summary>Starts server 1, and returns the level of its one message about tolerating a failure.</summary>
    private async Task<LogLevel> StartFirstAsync()
    {
        int earlier = _ensemble.Log.Count;
        await _ensemble.StartAsync(1);
        return Assert.Single(
            _ensemble.Log.Skip(earlier), static record => record.Message.Contains("cannot tolerate a server failure", StringComparison.Ordinal)).Level;
    }

    private async Task GrowAsync()
    {
        await _ensemble.StartAsync(1, 2);
        await _ensemble.WaitForServiceAsync(1);
        await _ensemble.WaitForServiceAsync(2);
        await ReconfigureAsync(new ReconfigRequest($"server.2={_ensemble.Address(2)};{_ensemble.Hosts[2].Endpoint}", null, null, -1));
    }

    private async Task ReconfigureAsync(ReconfigRequest request)
    {
        using RawClient client = await RawClient.ConnectAsync(_ensemble.Hosts[1].Endpoint, 60_000);
        Assert.Equal(ErrorCode.Ok, (await client.CallAsync(OpCode.Reconfig, request)).Header.Error);
    }

    private async Task StopAllAsync()
    {
        await _ensemble.Hosts[1].KillAsync();
        await _ensemble.Hosts[2].KillAsync();
    }
}
