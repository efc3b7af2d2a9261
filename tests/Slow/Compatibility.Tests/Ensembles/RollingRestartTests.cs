using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests.Ensembles;

public sealed class RollingRestartTests
{
    private const int Clients = 3;
    private const string TransferMessage = "): transferring leadership to";

    /// <summary>
    /// The number of attempts allowed for a leadership transfer. On a busy machine, the successor can take more than a tick to catch up,
    /// and the leader then stops without transferring leadership.
    /// </summary>
    private static readonly int TransferAttempts = TestScale.Of(quick: 3, middle: 3, full: 1);

    [Fact]
    public async Task A_rolling_restart_transfers_leadership_and_every_session_keeps_writing()
    {
        int rounds = TestScale.Of(quick: 1, middle: 1, full: 10);
        await using ProcessEnsemble ensemble = await ProcessEnsemble.StartAsync(new(), TestContext.Current.CancellationToken);
        using CancellationTokenSource enough = new();
        List<CoordinationClient> clients = [];
        List<Task> writing = [];
        long[] writes = new long[Clients];
        for (int i = 0; i < Clients; i++)
        {
            CoordinationClient client = CoordinationClient.Create(ensemble.ConnectionString, static options => options.SessionTimeout = TimeSpan.FromSeconds(40));
            await client.ConnectAsync(TestContext.Current.CancellationToken);
            ZnodePath path = $"/gap-{i}";
            await client.CreateAsync(path, cancellationToken: TestContext.Current.CancellationToken);
            clients.Add(client);
            int index = i;
            writing.Add(Task.Run(() => WriteAsync(client, path, () => Interlocked.Increment(ref writes[index]), enough.Token)));
        }

        long[] sessions = [.. clients.Select(static client => client.Session.Id)];
        for (int round = 0; round < rounds; round++)
        {
            MemberProcess leader = await ensemble.ServesAsync(TestContext.Current.CancellationToken);
            foreach (MemberProcess follower in ensemble.Members.Where(member => member != leader))
                await RestartAsync(ensemble, follower, writes);

            // This test does not check how long writes pause. `bench ensemble` measures that.
            string output = "";
            for (int tries = 0; tries < TransferAttempts && !output.Contains(TransferMessage, StringComparison.Ordinal); tries++)
                output = await RestartAsync(ensemble, await ensemble.ServesAsync(TestContext.Current.CancellationToken), writes);
            Assert.Contains(TransferMessage, output, StringComparison.Ordinal);
        }

        await enough.CancelAsync();
        await Task.WhenAll(writing);
        Assert.Equal(sessions, clients.Select(static client => client.Session.Id));
        foreach (CoordinationClient client in clients)
            await client.DisposeAsync();
    }

    /// <summary>Restarts a member and waits until every client has written again.</summary>
    /// <returns>The member's log output up to its stop.</returns>
    private static async Task<string> RestartAsync(ProcessEnsemble ensemble, MemberProcess member, long[] writes)
    {
        Assert.True(await member.StopAsync(), member.ToString());
        string output = member.ToString();
        long[] before = [.. writes];
        member.Start();
        await ensemble.ServesAsync(TestContext.Current.CancellationToken);
        await Eventually.HoldsAsync(() => writes.Zip(before).All(static count => count.First > count.Second + 1), ensemble.ToString);
        return output;
    }

    private static async Task WriteAsync(CoordinationClient client, ZnodePath path, Action written, CancellationToken enough)
    {
        while (!enough.IsCancellationRequested)
        {
            try
            {
                await client.SetAsync(path, new byte[100], cancellationToken: CancellationToken.None);
                written();
            }
            catch (Exception e) when (e is OutcomeUnknownException or ConnectionUnavailableException)
            {
                // The member that this client was connected to has stopped.
            }
        }
    }
}
