using System.Security.Cryptography;
using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.DependencyInjection;

namespace Coordination.Integrations.Tests;

public sealed class KeyDeletionTests(ServerFixture fixture) : IClassFixture<ServerFixture>
{
    private const string Keys = "/data-protection/keys";

    private readonly string _chroot = ServerFixture.NewChroot();

    [Fact]
    public async Task DeleteKeys_deletes_the_selected_keys_and_their_revocations()
    {
        await using ServiceProvider app = Start();
        XmlKeyManager manager = Manager(app);
        Assert.True(manager.CanDeleteKeys);
        Assert.True(manager.DeleteKeys(static _ => true));
        Guid deleted = NewRevokedKey(manager);
        Guid kept = NewRevokedKey(manager);

        Assert.True(manager.DeleteKeys(key => key.KeyId == deleted));

        Assert.Equal([$"key-{kept}", $"revocation-{kept}"], await NamesAsync(app));
        Assert.True(Assert.Single(manager.GetAllKeys()).IsRevoked);
    }

    [Fact]
    public async Task A_failed_key_deletion_is_logged_and_keeps_the_keys_revocation()
    {
        await using ServiceProvider app = Start(configure: static services => services.AddFakeLogging());
        XmlKeyManager manager = Manager(app);
        Guid key = NewRevokedKey(manager);
        await app.GetRequiredService<ICoordinationClient>().CreateAsync($"{Keys}/key-{key}/obstacle");

        Assert.False(manager.DeleteKeys(static _ => true));

        Assert.True(Assert.Single(manager.GetAllKeys()).IsRevoked);
        Assert.Contains(
            app.GetFakeLogCollector().GetSnapshot(),
            static record => record is { Category: "Coordination.DataProtection", Exception: ZnodeNotEmptyException });
    }

    [Fact]
    public async Task A_key_is_deleted_before_its_revocations_regardless_of_their_znode_names()
    {
        await using ServiceProvider app = Start();
        ICoordinationClient client = app.GetRequiredService<ICoordinationClient>();
        XmlKeyManager manager = Manager(app);
        Guid key = NewRevokedKey(manager);
        foreach (string name in (string[])["a", "z"])
            await client.CreateAsync($"{Keys}/{name}", (await client.TryGetAsync($"{Keys}/revocation-{key}"))!.Data);
        await client.CreateAsync($"{Keys}/key-{key}/obstacle");

        Assert.False(manager.DeleteKeys(static _ => true));

        Assert.Equal(["a", $"key-{key}", $"revocation-{key}", "z"], await NamesAsync(app));
    }

    [Fact]
    public async Task Concurrent_DeleteKeys_calls_both_succeed_and_keep_a_key_created_meanwhile()
    {
        await using ServiceProvider first = Start();
        await using ServiceProvider second = Start();
        NewRevokedKey(Manager(first));
        Guid created = default;

        Assert.True(Manager(first).DeleteKeys(_ =>
        {
            Assert.True(Manager(second).DeleteKeys(static _ => true));
            created = NewKey(Manager(second));
            return true;
        }));

        Assert.Equal([$"key-{created}"], await NamesAsync(first));
    }

    [Fact]
    public async Task A_revoked_key_that_is_deleted_while_the_keys_are_being_read_is_not_returned_as_valid()
    {
        await using ServiceProvider admin = Start();
        NewRevokedKey(Manager(admin));

        // Simulate a non-atomic read, as on ZooKeeper 3.5: the key is read before the deletion, and its revocation after the deletion.
        ICoordinationClient torn = InterruptedReads.Wrap(admin.GetRequiredService<ICoordinationClient>(), znodes =>
        {
            Assert.True(Manager(admin).DeleteKeys(static _ => true));
            return [.. znodes.Select(static znode => znode!.Path.Name.StartsWith("key-", StringComparison.Ordinal) ? znode : null)];
        });
        await using ServiceProvider reader = Start(configure: services => services.AddSingleton(torn));

        Assert.Empty(Manager(reader).GetAllKeys());
    }

    [Fact]
    public async Task A_key_deletion_succeeds_even_if_its_reply_is_lost()
    {
        await using EmbeddedLink link = fixture.Server.OpenLink();
        await using ServiceProvider app = Start(link.ConnectionString);
        NewRevokedKey(Manager(app));
        Task lost = link.LoseNextReplyAsync();

        Assert.True(Manager(app).DeleteKeys(static _ => true));

        await lost.WaitAsync(Hang.Limit);
        Assert.Empty(await NamesAsync(app));
    }

    [Fact]
    public async Task A_running_instance_uses_a_deleted_key_until_it_reloads_its_keys()
    {
        await using ServiceProvider running = Start();
        IDataProtector protector = running.GetDataProtector("cookies");
        string cookie = protector.Protect("basket");
        await using ServiceProvider admin = Start();

        Assert.True(Manager(admin).DeleteKeys(static _ => true));

        Assert.Equal("basket", protector.Unprotect(cookie));
        Assert.Throws<CryptographicException>(() => admin.GetDataProtector("cookies").Unprotect(cookie));

        // Creating a key invalidates the instance's cached key ring, which is then reloaded in the background.
        NewKey(Manager(running));
        await Eventually.HoldsAsync(
            () => Record.Exception(() => protector.Unprotect(cookie)) is CryptographicException,
            static () => "the deleted key is still in use");
    }

    /// <summary>
    /// Casts to XmlKeyManager, which has the members of <see cref="IDeletableKeyManager"/> but does not implement it in ASP.NET Core 10.
    /// </summary>
    private static XmlKeyManager Manager(ServiceProvider app) => (XmlKeyManager)app.GetRequiredService<IKeyManager>();

    private static Guid NewKey(XmlKeyManager manager) => manager.CreateNewKey(DateTimeOffset.UtcNow, DateTimeOffset.UtcNow.AddDays(90)).KeyId;

    private static Guid NewRevokedKey(XmlKeyManager manager)
    {
        Guid key = NewKey(manager);
        manager.RevokeKey(key);
        return key;
    }

    private static async Task<string[]> NamesAsync(ServiceProvider app) =>
        [.. (await app.GetRequiredService<ICoordinationClient>().GetChildrenAsync(Keys)).Names.Order(StringComparer.Ordinal)];

    private ServiceProvider Start(string? server = null, Action<IServiceCollection>? configure = null)
    {
        var services = new ServiceCollection();
        services.AddLogging();
        services.AddCoordination(ServerFixture.Options((server ?? fixture.Server.ConnectionString) + _chroot)).UseTestClock().PersistDataProtectionKeys();
        configure?.Invoke(services);
        return services.BuildServiceProvider();
    }
}
