using System.Net;
using Coordination.Protocol;
using Coordination.Server.Runtime.Backup;
using Coordination.Server.Tests.Hosting;
using Coordination.Server.Tests.Runtime.Backup;
using Coordination.Testing;

namespace Coordination.Server.Tests.Storage;

public sealed class BackupExchangeTests
{
    [Fact]
    public async Task An_online_restore_works_only_on_a_standalone_server_and_Apache_can_open_the_restored_data()
    {
        Peers.Require(Peer.Apache);
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        byte[] file;

        // Use long timeouts, because an election would close the client's connection.
        EmbeddedEnsembleOptions steady = new()
        {
            InitLimit = 150,
            SyncLimit = 150,
            Configure = static (_, options) => options.Ensemble.HeartbeatTimeout = TimeSpan.FromSeconds(20),
        };
        await using (EmbeddedEnsemble ensemble = await EmbeddedEnsemble.StartAsync(3, steady, cancellation))
        {
            EmbeddedMember follower = ensemble.Members.First(static member => member.State != EmbeddedMemberState.Leading);
            using RawClient client = await RawClient.ConnectAsync(IPEndPoint.Parse(follower.ConnectionString), 60_000);
            Assert.Equal(ErrorCode.Ok, (await client.CreateAsync("/kept", [1])).Header.Error);
            Assert.Equal(ErrorCode.Ok, (await client.CreateAsync("/lock", [2], CreateMode.Ephemeral)).Header.Error);
            (_, file) = await follower.Host!.SnapshotAsync();

            foreach (EmbeddedMember member in ensemble.Members)
            {
                BackupException rejection = await Assert.ThrowsAsync<BackupException>(() => member.Host!.RestoreAsync(file));
                Assert.Equal(BackupFailure.EnsembleMember, rejection.Failure);
            }
        }

        using TempDirectory directory = new();
        Zxid restored;
        await using (TestServer server = await TestServer.StartAsync(TestServer.Options(directory.Path)))
            restored = await server.Host.RestoreAsync(file);

        await using ApacheServer apache = await ApacheServer.StartAsync(new ServerProcessOptions { DataDirectory = directory.Path }, cancellation);
        using RawClient reader = await RawClient.ConnectAsync(IPEndPoint.Parse(apache.ConnectionString), 60_000);
        Assert.Equal([1], await reader.ReadAsync("/kept"));
        Assert.Null(await reader.ReadAsync("/lock"));
        Assert.Empty(await reader.ReadAsync("/zookeeper/config") ?? []);
        Assert.True((await reader.CreateAsync("/after", [])).Header.Zxid > restored.Value);
    }
}
