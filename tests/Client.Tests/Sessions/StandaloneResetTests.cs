using Coordination.Server;
using Coordination.Testing;

namespace Coordination.Client.Tests;

/// <summary>A standalone server is ahead of the client's last zxid when the client reconnects in a new session.</summary>
public sealed class StandaloneResetTests
{
    [Theory]
    [InlineData("no restart")]
    [InlineData("restart")]
    [InlineData("empty restart")]
    public async Task A_new_session_reports_a_reset_only_if_the_server_has_started_again_without_data(string outage)
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new() { Port = LoopbackPort.Free() }, Cancellation);
        await using EmbeddedLink link = server.OpenLink();
        await using CoordinationClient client = TestClient.Create(link.ConnectionString);
        await client.CreateAsync("/old", cancellationToken: Cancellation);
        bool isErased = outage == "empty restart";

        await LoseSessionAsync(restarts: outage != "no restart", isErased);
        Assert.Equal(isErased, await client.ExistsAsync("/old", Cancellation) is null);
        Assert.Equal(isErased, client.Session.HistoryWasReset);

        await LoseSessionAsync(restarts: false, erases: false);
        await client.SyncAsync("/", Cancellation);
        Assert.False(client.Session.HistoryWasReset);

        async Task LoseSessionAsync(bool restarts, bool erases)
        {
            SessionInfo old = client.Session;
            await link.RefuseAsync();
            Assert.True(await server.ExpireSessionAsync(old.Id, Cancellation));
            if (restarts)
            {
                await server.KillAsync();
                if (erases)
                    Directory.Delete(server.DataDirectory, recursive: true);
                await server.RestartAsync(Cancellation);
            }

            await using CoordinationClient other = TestClient.Create(server.ConnectionString);
            for (int i = 0; i < 5; i++)
                await other.SetAsync("/", default, cancellationToken: Cancellation);
            link.Restore();
            await Eventually.HoldsAsync(() => old.Lost.IsCancellationRequested, static () => "the client has not reconnected.");
        }
    }
}
