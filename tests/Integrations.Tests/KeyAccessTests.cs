using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.AspNetCore.DataProtection.XmlEncryption;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Integrations.Tests;

/// <summary>An application that has credentials does not start with Data Protection keys that every client can read.</summary>
public sealed class KeyAccessTests(ServerFixture fixture) : IClassFixture<ServerFixture>, IAsyncDisposable
{
    private const string Keys = "/data-protection/keys";

    private readonly string _chroot = ServerFixture.NewChroot();
    private readonly List<IAsyncDisposable> _owned = [];
    private EmbeddedServer _server = fixture.Server;

    private string Address => _server.ConnectionString + _chroot;

    public async ValueTask DisposeAsync()
    {
        foreach (IAsyncDisposable owned in Enumerable.Reverse(_owned))
            await owned.DisposeAsync();
    }

    [Theory]
    [InlineData("nothing")]
    [InlineData("CreatorAndReaders")]
    [InlineData("ConfigureAccess for other paths")]
    [InlineData("a null encryptor")]
    [InlineData("a root ACL that is not inherited")]
    public async Task The_start_fails_and_stores_no_key_if_every_client_could_read_it(string setting)
    {
        if (setting == "a root ACL that is not inherited")
            await Connect(asOwner: true).SetAclAsync("/", Acl.Creator);

        await ExpectRefusalAsync("DefaultAccess", builder => Apply(builder, setting));

        Assert.Null(await Connect(asOwner: true).ExistsAsync("/data-protection"));
    }

    [Theory]
    [InlineData("Creator", false)]
    [InlineData("ConfigureAccess", false)]
    [InlineData("ConfigureAccess for the parent", false)]
    [InlineData("ConfigureAccess with the open ACL", true)]
    [InlineData("an encryptor", true)]
    [InlineData("no credentials", true)]
    public async Task The_application_starts_if_a_setting_decides_who_reads_the_keys(string setting, bool isReadable)
    {
        await StartAsync(builder => Apply(builder, setting));

        Assert.Equal([isReadable], await ReadableKeysAsync());
    }

    [Fact]
    public async Task A_settings_directory_decides_who_reads_the_keys()
    {
        using var folder = new TempDirectory();
        await File.WriteAllTextAsync(folder.Combine("appsettings.Production.json"), $$"""{ "ConnectionStrings": { "Coordination": "{{Address}}" } }""");

        await StartAsync(static _ => { }, folder.Path);

        Assert.Single(await ReadableKeysAsync());
    }

    [Fact]
    public async Task Existing_keys_keep_their_ACL_until_the_operator_restricts_all_of_them_and_later_keys_are_restricted_too()
    {
        string cookie = (await StartAsync(static builder => Apply(builder, "no credentials"))).GetDataProtector("cookies").Protect("ann");
        CoordinationClient owner = Connect(asOwner: true);

        await ExpectRefusalAsync($"coordination acl set -r {Keys} auth::cdrwa");
        await owner.SetAclAsync(Keys, Acl.Creator);
        await ExpectRefusalAsync($"coordination acl set -r {Keys} auth::cdrwa");
        Assert.Equal([true], await ReadableKeysAsync());

        await owner.SetAclAsync($"{Keys}/{Assert.Single((await owner.GetChildrenAsync(Keys)).Names)}", Acl.Creator);
        IServiceProvider upgraded = await StartAsync();
        upgraded.GetRequiredService<IKeyManager>().CreateNewKey(DateTimeOffset.UtcNow, DateTimeOffset.UtcNow.AddDays(90));

        Assert.Equal("ann", upgraded.GetDataProtector("cookies").Unprotect(cookie));
        Assert.Equal([false, false], await ReadableKeysAsync());
    }

    [Fact]
    public async Task An_application_that_sees_only_masked_password_hashes_can_read_its_new_key()
    {
        var entry = new Acl(Permissions.Read | Permissions.Create, "auth", "");
        await Connect(asOwner: true).CreateAsync("/data-protection");
        await Connect(asOwner: true).CreateAsync(Keys, options: new() { Acl = [entry] });

        IDataProtector protector = (await StartAsync()).GetDataProtector("cookies");

        Assert.Equal("ann", protector.Unprotect(protector.Protect("ann")));
        Assert.Equal([false], await ReadableKeysAsync());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_inherited_ACL_protects_the_keys_which_stay_open_so_that_a_later_grant_reaches_them(bool isInChroot)
    {
        _owned.Add(_server = await EmbeddedServer.StartAsync(
            new() { TimeProvider = new FakeTimeProvider(), Configure = static options => options.Security.InheritAcls = true }));
        CoordinationClient owner = Connect(asOwner: true);
        await owner.CreateAsync("/first");
        await (isInChroot ? owner : owner.WithoutChroot().Client).SetAclAsync("/", Acl.Creator);

        await StartAsync();

        Assert.Equal([false], await ReadableKeysAsync());
        Assert.Equal(Acl.Open, (await owner.GetAclAsync($"{Keys}/{(await owner.GetChildrenAsync(Keys)).Names[0]}")).Entries);
    }

    [Fact]
    public async Task An_outage_does_not_fail_the_start()
    {
        var proxy = FaultProxy.Start(_server.ConnectionString);
        _owned.Add(proxy);
        proxy.BlackHole();

        IServiceProvider services = await StartAsync(builder => builder.UseTestClock(TimeProvider.System).Services.Configure<CoordinationOptions>(
            options => (options.ConnectionString, options.OperationTimeout) = (proxy.ConnectionString, TimeSpan.FromMilliseconds(50))));

        Assert.True(services.GetRequiredService<IHostApplicationLifetime>().ApplicationStarted.IsCancellationRequested);
    }

    [Fact]
    public async Task Keys_that_were_not_loaded_at_the_start_are_checked_at_their_first_use()
    {
        IDataProtector protector = Build().Services.GetDataProtector("cookies");

        Assert.Contains("DefaultAccess", Assert.ThrowsAny<Exception>(() => protector.Protect("ann")).ToString(), StringComparison.Ordinal);
        Assert.Null(await Connect(asOwner: true).ExistsAsync(Keys));
    }

    [Fact]
    public async Task A_test_host_with_an_embedded_server_starts_although_that_server_resets_DefaultAccess()
    {
        IServiceProvider services = await StartAsync(static builder =>
        {
            Apply(builder, "no credentials");
            Apply(builder, "Creator");
            builder.Services.AddEmbeddedCoordinationServer(static options => options.TimeProvider = new FakeTimeProvider());
        });

        Assert.Single(services.GetRequiredService<IKeyManager>().GetAllKeys());
    }

    private static void Apply(ICoordinationBuilder builder, string setting) => _ = setting switch
    {
        "Creator" or "CreatorAndReaders" =>
            builder.Services.Configure<CoordinationOptions>(options => options.DefaultAccess = Enum.Parse<DefaultAccess>(setting)),
        "no credentials" => builder.Services.Configure<CoordinationOptions>(static options => options.Credentials.Clear()),
        "ConfigureAccess" => builder.ConfigureAccess(static path => path.IsAtOrBelow(Keys) ? Acl.Creator : null).Services,
        "ConfigureAccess for the parent" => builder.ConfigureAccess(static path => path == Keys ? Acl.Creator : null).Services,
        "ConfigureAccess for other paths" => builder.ConfigureAccess(static path => path.IsAtOrBelow("/config") ? Acl.Creator : null).Services,
        "ConfigureAccess with the open ACL" => builder.ConfigureAccess(static _ => Acl.Open).Services,
        "an encryptor" => builder.Services.AddDataProtection().ProtectKeysWithCertificate(NewCertificate()).Services,
        "a null encryptor" => builder.Services.Configure<KeyManagementOptions>(static options => options.XmlEncryptor = new NullXmlEncryptor()),
        _ => builder.Services,
    };

    private static X509Certificate2 NewCertificate()
    {
        using var key = RSA.Create(2048);
        return new CertificateRequest("CN=keys", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1)
            .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
    }

    private static void AddCredentials(CoordinationOptions options) => options.Credentials.Add(CoordinationCredential.Digest("shop", "secret"));

    private CoordinationClient Connect(bool asOwner)
    {
        CoordinationClient client = TestClient.Create(Address, asOwner ? AddCredentials : null);
        _owned.Add(client);
        return client;
    }

    /// <summary>Returns for each key whether a client without credentials can read it. Every cookie reveals the name of its key.</summary>
    private async Task<IEnumerable<bool>> ReadableKeysAsync()
    {
        CoordinationClient stranger = Connect(asOwner: false);
        return await Task.WhenAll((await Connect(asOwner: true).GetChildrenAsync(Keys)).Names.Select(async name =>
            await Record.ExceptionAsync(async () => await stranger.TryGetAsync($"{Keys}/{name}")) is not AccessDeniedException));
    }

    private async Task ExpectRefusalAsync(string remedy, Action<ICoordinationBuilder>? configure = null) => Assert.Contains(
        remedy, (await Assert.ThrowsAsync<InvalidOperationException>(() => StartAsync(configure))).Message, StringComparison.Ordinal);

    private async Task<IServiceProvider> StartAsync(Action<ICoordinationBuilder>? configure = null, string? settingsDirectory = null)
    {
        IHost host = Build(configure, settingsDirectory);
        await host.StartAsync();
        return host.Services;
    }

    private IHost Build(Action<ICoordinationBuilder>? configure = null, string? settingsDirectory = null)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = Environments.Development });
        builder.Configuration["Coordination:SettingsDirectory"] = settingsDirectory;
        ICoordinationBuilder client = builder.Services.AddCoordination(ServerFixture.Options(Address) + AddCredentials)
            .UseTestClock().PersistDataProtectionKeys(applicationName: "shop");
        configure?.Invoke(client);
        IHost host = builder.Build();
        _owned.Add((IAsyncDisposable)host);
        return host;
    }
}
