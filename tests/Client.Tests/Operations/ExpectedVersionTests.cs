using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Client.Tests;

/// <summary>Every method that takes an expected version must pass it to the server, also when it repeats its request.</summary>
public sealed class ExpectedVersionTests : IAsyncLifetime
{
    private const int Wrong = 7;

    private static readonly JsonTypeInfo<int> Number = (JsonTypeInfo<int>)JsonSerializerOptions.Default.GetTypeInfo(typeof(int));

    private EmbeddedServer _server = null!;

    public async ValueTask InitializeAsync() => _server = await EmbeddedServer.StartAsync(new() { TimeProvider = new FakeTimeProvider() });

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Fact]
    public async Task No_write_with_a_wrong_version_changes_the_znode()
    {
        await using CoordinationClient client = TestClient.Create(_server.ConnectionString);
        Znode before = await client.CreateAsync("/a", "kept");
        using var cancelable = new CancellationTokenSource();
        DeleteOptions guaranteed = new() { Guaranteed = true };

        await Assert.ThrowsAsync<VersionMismatchException>(() => client.SetAsync("/a", "text", Wrong).AsTask());
        await Assert.ThrowsAsync<VersionMismatchException>(() => client.SetAsync("/a", 1, Number, Wrong).AsTask());
        await Assert.ThrowsAsync<VersionMismatchException>(() => client.SetAclAsync("/a", Acl.Open, Wrong).AsTask());
        await Assert.ThrowsAsync<VersionMismatchException>(() => client.DeleteAsync("/a", Wrong).AsTask());
        foreach (CancellationToken token in (CancellationToken[])[CancellationToken.None, cancelable.Token])
            await Assert.ThrowsAsync<VersionMismatchException>(() => client.DeleteAsync("/a", Wrong, guaranteed, token).AsTask());
        Assert.Null(await client.TrySetAsync("/a", "text", Wrong));
        Assert.Null(await client.TrySetAsync("/a", 1, Number, Wrong));
        Assert.Equal(ErrorCode.BadVersion, (await client.BeginTransaction().Check("/a", Wrong).TryCommitAsync()).Error);
        Assert.Equal(ErrorCode.BadVersion, (await client.BeginTransaction().Set("/a", "text", Wrong).TryCommitAsync()).Error);
        Assert.Equal(ErrorCode.BadVersion, (await client.BeginTransaction().Delete("/a", Wrong).TryCommitAsync()).Error);

        Assert.Equal(before.Stat, await client.ExistsAsync("/a"));
    }

    [Theory]
    [InlineData("set")]
    [InlineData("try set")]
    [InlineData("set ACL")]
    [InlineData("delete")]
    public async Task A_write_that_first_creates_the_chroot_still_checks_its_version(string write)
    {
        await using CoordinationClient client = TestClient.Create(_server.ConnectionString + "/missing");

        if (write == "try set")
        {
            Assert.Null(await client.TrySetAsync("/", "text", Wrong));
            return;
        }

        await Assert.ThrowsAsync<VersionMismatchException>(() => write switch
        {
            "set" => client.SetAsync("/", "text", Wrong).AsTask(),
            "set ACL" => client.SetAclAsync("/", Acl.Open, Wrong).AsTask(),
            _ => (Task)client.DeleteAsync("/", Wrong).AsTask(),
        });
    }

    [Theory]
    [InlineData(ErrorCode.BadVersion)]
    [InlineData(ErrorCode.NoAuth)]
    public async Task A_rejected_write_is_no_evidence_that_the_writes_after_it_never_arrived(ErrorCode rejection)
    {
        await using var proxy = FaultProxy.Start(_server.ConnectionString);
        await using CoordinationClient client = TestClient.Create(proxy.ConnectionString);
        await using CoordinationClient other = TestClient.Create(_server.ConnectionString);
        await client.CreateAsync("/a");
        await client.CreateAsync("/b");
        if (rejection == ErrorCode.NoAuth)
            await client.SetAclAsync("/a", Acl.ReadOnly);

        // The second write is rejected too, but it would succeed if it were resent after the third.
        proxy.BlackHole(FrameDirection.ToClient);
        Task[] writes =
        [
            client.SetAsync("/a", "first", rejection == ErrorCode.NoAuth ? 0 : Wrong).AsTask(),
            client.SetAsync("/b", "second", 1).AsTask(),
            client.SetAsync("/b", "third", 0).AsTask(),
        ];
        await Eventually.HoldsAsync(async () => await other.ExistsAsync("/b") is { Version: 1 }, static () => "/b was not written.");
        proxy.CutAll();
        proxy.Heal();

        foreach (Task write in writes)
            await Assert.ThrowsAsync<OutcomeUnknownException>(() => write.WaitAsync(Hang.Limit));
        Assert.Equal("third", (await client.TryGetAsync("/b"))!.ReadText());
    }
}
