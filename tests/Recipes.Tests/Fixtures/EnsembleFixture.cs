using System.Net;
using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>An embedded ensemble of three servers and its clients. The servers' logs are written to the test output.</summary>
internal sealed class EnsembleFixture(ITestOutputHelper output) : RecipeFixture
{
    private readonly List<CoordinationClient> _clients = [];
    private readonly MemberLog _log = new();
    private EmbeddedEnsemble? _ensemble;

    public EmbeddedEnsemble Ensemble => _ensemble ?? throw new InvalidOperationException("The ensemble starts with the first client.");

    public async Task StartAsync()
    {
        LinuxOnly.Require();
        _ensemble ??= await EmbeddedEnsemble.StartAsync(
            3, new EmbeddedEnsembleOptions { TimeProvider = new FakeTimeProvider(), LoggerFactory = _log }, Cancellation);
    }

    public override async Task<ICoordinationClient> ConnectAsync() => await ConnectAsync(null);

    /// <summary>Connects to one member, or to all members if <paramref name="member"/> is null.</summary>
    public async Task<CoordinationClient> ConnectAsync(EmbeddedMember? member)
    {
        await StartAsync();
        CoordinationClient client = FrozenTime.CreateClient(
            member?.ConnectionString ?? Ensemble.ConnectionString, static o => o.SessionTimeout = TimeSpan.FromSeconds(20));
        _clients.Add(client);
        await client.ConnectAsync(Cancellation);
        return client;
    }

    /// <summary>Creates a client that knows all servers, and transfers leadership to the server that it is connected to.</summary>
    public async Task<CoordinationClient> ConnectToLeaderAsync()
    {
        CoordinationClient client = await ConnectAsync(null);
        int port = ((IPEndPoint)client.Session.Server!).Port;
        await Ensemble.MakeLeaderAsync(Ensemble.Members.Single(member => member.Port == port).Id, Hang.Limit, Cancellation);

        // The leadership transfer can break the connection. Wait for the reconnect, or the next write could have an unknown outcome.
        await client.SyncAsync("/", Cancellation);
        return client;
    }

    /// <summary>Kills the leader, waits for a new one, and returns the killed member.</summary>
    public async Task<EmbeddedMember> KillLeaderAsync()
    {
        EmbeddedMember leader = await Ensemble.WaitForLeaderAsync(Cancellation);
        int epoch = leader.Epoch;
        await Ensemble.KillAsync(leader.Id);
        await Ensemble.WaitAsync(all => all.Leader is { } next && next.Epoch > epoch, Cancellation).AsTask().WaitAsync(Hang.Limit);
        return leader;
    }

    public async Task BringBackAsync(EmbeddedMember member)
    {
        await Ensemble.RestartAsync(member.Id, Cancellation);
        await Ensemble.WaitForMemberAsync(member.Id, Cancellation).AsTask().WaitAsync(Hang.Limit);
    }

    public override async Task EndSessionAsync(ICoordinationClient client) => Assert.True(await Ensemble.ExpireSessionAsync(client.Session.Id));

    public override async ValueTask DisposeAsync()
    {
        foreach (CoordinationClient client in _clients)
            await client.DisposeAsync();
        if (_ensemble is not null)
            await _ensemble.DisposeAsync();
        output.WriteLine(_log.ToString());
        _log.Dispose();
    }
}
