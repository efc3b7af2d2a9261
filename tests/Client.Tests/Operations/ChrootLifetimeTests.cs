using Coordination.Server;
using Coordination.Testing;

namespace Coordination.Client.Tests;

public sealed class ChrootLifetimeTests
{
    [Fact]
    public async Task Container_cleanup_does_not_delete_an_empty_chroot()
    {
        var clock = new ObservedTimeProvider();
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(
            new() { TimeProvider = clock, Configure = static options => options.ContainerCheckInterval = TimeSpan.FromMilliseconds(20) }, Cancellation);
        await using CoordinationClient client = TestClient.Create(server.ConnectionString + "/app");
        await using CoordinationClient outside = TestClient.Create(server.ConnectionString);
        await client.CreateAsync("/a", cancellationToken: Cancellation);
        await client.SetAsync("/", "kept"u8.ToArray(), cancellationToken: Cancellation);
        await client.DeleteAsync("/a", cancellationToken: Cancellation);

        // Deleting two nested containers takes two cleanup sweeps, so at least one full sweep sees the empty chroot.
        await outside.CreateAsync("/container/a/b", default, new() { Kind = CreateKind.Ephemeral, CreateParents = true }, Cancellation);
        await outside.DeleteAsync("/container/a/b", cancellationToken: Cancellation);
        await clock.AdvanceUntilAsync(outside.WaitUntilDeletedAsync("/container", Cancellation).AsTask(), TimeSpan.FromMilliseconds(20));

        Assert.Equal("kept", (await client.TryGetAsync("/", Cancellation))?.ReadText());
    }
}
