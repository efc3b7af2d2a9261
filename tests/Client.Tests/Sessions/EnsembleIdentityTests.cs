using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Client.Tests;

/// <summary>The servers are ahead of the client's last zxid when it reconnects, so only their identity can reveal a reset.</summary>
public sealed class EnsembleIdentityTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_new_session_reports_a_reset_only_if_the_ensemble_has_started_again_without_data(bool isErased)
    {
        LinuxOnly.Require();
        FakeTimeProvider clock = new();
        await using EmbeddedEnsemble ensemble = await EmbeddedEnsemble.StartAsync(3, new() { TimeProvider = clock }, Cancellation);
        await using EmbeddedLink link = ensemble.OpenLink();
        await using CoordinationClient client = TestClient.Create(link.ConnectionString);
        await client.CreateAsync("/old", cancellationToken: Cancellation);
        await client.SyncAsync("/", Cancellation);
        SessionInfo old = client.Session;
        await link.RefuseAsync();
        Assert.True(await ensemble.ExpireSessionAsync(old.Id, Cancellation));

        foreach (EmbeddedMember member in ensemble.Members)
            await ensemble.KillAsync(member.Id);
        clock.Advance(TimeSpan.FromSeconds(1));
        foreach (EmbeddedMember member in ensemble.Members)
        {
            if (isErased)
                Directory.Delete(member.DataDirectory, recursive: true);
            await ensemble.RestartAsync(member.Id, Cancellation);
        }

        foreach (EmbeddedMember member in ensemble.Members)
            await ensemble.WaitForMemberAsync(member.Id, Cancellation).AsTask().WaitAsync(Hang.Limit, Cancellation);
        await using CoordinationClient other = TestClient.Create(ensemble.ConnectionString);
        for (int i = 0; i < 10; i++)
            await other.CreateAsync($"/{i}", cancellationToken: Cancellation);
        link.Restore();

        Assert.Equal(isErased, await client.ExistsAsync("/old", Cancellation).AsTask().WaitAsync(Hang.Limit, Cancellation) is null);
        Assert.True(old.Lost.IsCancellationRequested);
        Assert.Equal(isErased, client.Session.HistoryWasReset);
    }
}
