using System.Security.Cryptography;
using Coordination.Testing;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Hosting.Internal;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Integrations.Tests;

public sealed class ApplicationNameTests(ServerFixture fixture) : IClassFixture<ServerFixture>, IAsyncDisposable
{
    private readonly string _chroot = ServerFixture.NewChroot();
    private readonly List<ServiceProvider> _instances = [];
    private readonly FakeLogCollector _log = new();

    private int Warnings => _log.GetSnapshot().Count(static record => record.Id.Id == 4002);

    public async ValueTask DisposeAsync()
    {
        foreach (ServiceProvider instance in _instances)
            await instance.DisposeAsync();
    }

    [Fact]
    public void Only_instances_with_the_same_name_read_each_others_cookies()
    {
        string cookie = Start("blue", "shop").Protect("ann");

        Assert.Equal("ann", Start("green", "shop").Unprotect(cookie));
        Assert.Equal("ann", Start("green", frameworkName: "shop").Unprotect(cookie));
        Assert.Throws<CryptographicException>(() => Start("blue", "billing").Unprotect(cookie));
        Assert.Equal(0, Warnings);
    }

    [Fact]
    public void Instances_without_a_name_warn_that_their_folder_isolates_them()
    {
        string cookie = Start("blue").Protect("ann");

        Assert.Equal(1, Warnings);
        Assert.Throws<CryptographicException>(() => Start("green").Unprotect(cookie));
    }

    [Fact]
    public void Cookies_stay_valid_when_the_application_gets_a_name()
    {
        byte[] cookie = Start("blue").Protect([7]);
        var named = (IPersistedDataProtector)Start("blue", "shop");

        Assert.Equal([7], named.Unprotect(cookie));
        Assert.Equal([7], named.DangerousUnprotect(cookie, ignoreRevocationErrors: false, out bool requiresMigration, out _));
        Assert.True(requiresMigration);
        Assert.Throws<CryptographicException>(() => named.CreateProtector("another purpose").Unprotect(cookie));
    }

    [Fact]
    public void The_folder_as_a_name_keeps_new_cookies_readable_for_instances_without_a_name()
    {
        string cookie = Start("green", "blue" + Path.DirectorySeparatorChar).Protect("ann");

        Assert.Equal("ann", Start("blue").Unprotect(cookie));
    }

    private IDataProtector Start(string folder, string? name = null, string? frameworkName = null)
    {
        var services = new ServiceCollection();
        services.AddLogging(logging => logging.AddProvider(new FakeLoggerProvider(_log)));
        services.AddSingleton<IHostEnvironment>(new HostingEnvironment { ContentRootPath = folder });
        var builder = services.AddCoordination(fixture.Server.ConnectionString + _chroot).UseTestClock();
        builder.PersistDataProtectionKeys(applicationName: name ?? "");
        if (frameworkName is not null)
            services.AddDataProtection().SetApplicationName(frameworkName);
        _instances.Add(services.BuildServiceProvider());
        return _instances[^1].GetDataProtector("cookies", "v2");
    }
}
