using System.Security.Cryptography;
using System.Xml.Linq;
using Coordination.Client;
using Coordination.Testing;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.AspNetCore.DataProtection.KeyManagement.Internal;
using Microsoft.AspNetCore.DataProtection.Repositories;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Integrations.Tests;

/// <summary>
/// Every instance must be able to use a Data Protection key that another instance created. The tests query the key ring directly, because
/// in an instance's first two minutes ASP.NET Core's protector reloads the keys by itself.
/// </summary>
public sealed class KeySharingTests(ServerFixture fixture) : IClassFixture<ServerFixture>, IAsyncDisposable
{
    private readonly string _chroot = ServerFixture.NewChroot();
    private readonly List<ServiceProvider> _instances = [];

    public async ValueTask DisposeAsync()
    {
        foreach (ServiceProvider instance in _instances)
            await instance.DisposeAsync();
    }

    [Fact]
    public void Four_instances_that_each_create_a_key_read_each_others_cookies()
    {
        List<string> cookies = [];
        StartRacing(4);

        Guid[] keys = [.. _instances.Select(static instance => Ring(instance).DefaultKeyId)];
        Assert.Equal(4, _instances[0].GetRequiredService<IKeyManager>().GetAllKeys().Count);
        foreach (ServiceProvider instance in _instances)
        {
            Assert.All(keys, key => Assert.NotNull(Ring(instance).GetAuthenticatedEncryptorByKeyId(key, out _)));
            Assert.All(cookies, cookie => Assert.Equal("ann", instance.GetDataProtector("cookies").Unprotect(cookie)));
        }

        // Forces a race: just before an instance stores its new key, it starts the next instance. That instance finds no key and creates
        // its own.
        void StartRacing(int count)
        {
            if (count > 0)
                cookies.Add(Start(beforeStoringKey: () => StartRacing(count - 1)).GetDataProtector("cookies").Protect("ann"));
        }
    }

    [Fact]
    public void A_key_created_and_revoked_by_another_instance_is_seen_as_revoked_without_a_restart()
    {
        ServiceProvider running = Start();
        Ring(running);
        IKeyManager manager = Start().GetRequiredService<IKeyManager>();
        Guid key = manager.CreateNewKey(DateTimeOffset.UtcNow.AddDays(1), DateTimeOffset.UtcNow.AddDays(90)).KeyId;
        manager.RevokeKey(key);

        Assert.NotNull(Ring(running).GetAuthenticatedEncryptorByKeyId(key, out bool isRevoked));
        Assert.True(isRevoked);
    }

    [Fact]
    public async Task An_unknown_key_id_does_not_discard_the_key_ring_if_no_key_changed_or_the_server_is_down()
    {
        await using FaultProxy proxy = FaultProxy.Start(fixture.Server.ConnectionString);
        ServiceProvider running = Start(proxy.ConnectionString);
        IDataProtector protector = running.GetDataProtector("cookies");
        byte[] cookie = protector.Protect([1]);
        byte[] unknown = [.. cookie];
        unknown[4] ^= 1;
        Assert.Throws<CryptographicException>(() => protector.Unprotect(unknown));
        IKeyRing loaded = Ring(running);

        Assert.Throws<CryptographicException>(() => protector.Unprotect(unknown));
        Assert.Same(loaded, Ring(running));

        proxy.RefusesConnections = true;
        proxy.CutAll();
        ICoordinationClient client = running.GetRequiredService<ICoordinationClient>();
        await Eventually.HoldsAsync(() => client.ConnectionProblem is not null, static () => "the client is still connected");
        Assert.Null(Ring(running).GetAuthenticatedEncryptorByKeyId(Guid.Empty, out _));
        Assert.Equal([1], protector.Unprotect(cookie));
    }

    [Fact]
    public void Different_XML_elements_with_the_same_friendly_name_are_each_stored_once()
    {
        IXmlRepository repository = Start().GetRequiredService<IOptions<KeyManagementOptions>>().Value.XmlRepository!;

        foreach (string text in (string[])["a", "b", "c", "b", "a"])
            repository.StoreElement(new XElement("revocation", text), "revocation-1");

        Assert.Equal(["a", "b", "c"], repository.GetAllElements().Select(static element => element.Value));
    }

    [Fact]
    public void Storing_an_existing_key_again_with_different_XML_does_not_break_key_loading()
    {
        ServiceProvider instance = Start();
        Guid key = Ring(instance).DefaultKeyId;
        IXmlRepository repository = instance.GetRequiredService<IOptions<KeyManagementOptions>>().Value.XmlRepository!;
        XElement copy = Assert.Single(repository.GetAllElements());
        copy.Add(new XComment("imported"));

        repository.StoreElement(copy, $"key-{key:D}");

        Assert.Equal(key, Assert.Single(instance.GetRequiredService<IKeyManager>().GetAllKeys()).KeyId);
    }

    private static IKeyRing Ring(ServiceProvider instance) => instance.GetRequiredService<IKeyRingProvider>().GetCurrentKeyRing();

    private ServiceProvider Start(string? server = null, Action? beforeStoringKey = null)
    {
        var services = new ServiceCollection();
        services.AddLogging().AddSingleton<TimeProvider>(new FakeTimeProvider());
        services.AddCoordination(ServerFixture.Options((server ?? fixture.Server.ConnectionString) + _chroot)).UseTestClock().PersistDataProtectionKeys();
        services.AddDataProtection().AddKeyEscrowSink(new Sink(beforeStoringKey));
        _instances.Add(services.BuildServiceProvider());
        return _instances[^1];
    }

    private sealed class Sink(Action? action) : IKeyEscrowSink
    {
        public void Store(Guid keyId, XElement element) => action?.Invoke();
    }
}
