using System.Security.Cryptography.X509Certificates;
using Coordination.Cli.Tests;
using Coordination.Cli.Tests.Applications;
using Coordination.Client;
using Coordination.Testing;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Coordination.Cli.Slow.Tests.Recipes;

/// <summary>Follows the steps in docs/recipes/data-protection.md that restrict existing Data Protection keys.</summary>
public sealed class KeyRestrictionTests
{
    private const string Keys = "/data-protection/keys";

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_command_in_the_refusal_restricts_present_and_future_keys_and_keeps_cookies_valid(bool onApache)
    {
        await using ApacheServer? apache = onApache ? await ApacheServer.StartAsync(new() { TickTime = 3000 }) : null;
        await using TestTool tool = await TestTool.StartAsync();
        string address = $"{apache?.ConnectionString ?? tool.Server.ConnectionString}/shop";
        (tool.Variables["COORDINATION_SERVER"], tool.Variables["COORDINATION_USER"], tool.Variables["COORDINATION_PASSWORD"]) = (address, "shop", "old");

        // Earlier releases stored the keys with the open ACL, as an application without credentials still does.
        using IHost earlier = await StartAsync(options => options.ConnectionString = address);
        string cookie = earlier.Services.GetDataProtector("cookies").Protect("ann");
        string refusal = (await Assert.ThrowsAsync<InvalidOperationException>(() => StartWithAsync("old"))).Message;

        await tool.SucceedAsync([.. refusal.Split("'coordination ")[1].Split('\'')[0].Split(' '), "--yes"]);

        using IHost upgraded = await StartWithAsync("old");
        Assert.Equal("ann", upgraded.Services.GetDataProtector("cookies").Unprotect(cookie));
        upgraded.Services.GetRequiredService<IKeyManager>().CreateNewKey(DateTimeOffset.UtcNow, DateTimeOffset.UtcNow.AddDays(90));
        string[] names = (await tool.SucceedAsync("ls", Keys)).Lines;
        Assert.Equal(2, names.Length);
        ICoordinationClient stranger = earlier.Services.GetRequiredService<ICoordinationClient>();
        foreach (string name in names)
            await Assert.ThrowsAsync<AccessDeniedException>(async () => await stranger.TryGetAsync($"{Keys}/{name}"));

        string next = (await tool.WithInput("new").SucceedAsync("acl", "digest", "shop")).Lines[0];
        await tool.SucceedAsync("acl", "set", "-r", Keys, "auth::cdrwa", $"digest:{next}:cdrwa", "--yes");
        using IHost renewed = await StartWithAsync("new");
        Assert.Equal("ann", renewed.Services.GetDataProtector("cookies").Unprotect(cookie));

        Task<IHost> StartWithAsync(string password) => StartAsync(options =>
        {
            options.ConnectionString = address;
            options.Credentials.Add(CoordinationCredential.Digest("shop", password));
        });
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_certificate_counts_as_credentials_and_a_registered_root_protects_the_keys_without_a_settings_directory(bool isFromCode)
    {
        await using SecuredServer server = await SecuredServer.StartAsync();
        string file = server.PathOf("ensemble/admin.pem");
        using var certificate = X509Certificate2.CreateFromPemFile(file);

        await Assert.ThrowsAsync<InvalidOperationException>(() => StartInAsync("/open"));

        await server.SucceedAsync("app add orders");
        using IHost host = await StartInAsync("/apps/orders");
        Assert.Single((await server.SucceedAsync($"ls {Keys} --app orders")).Lines);

        Task<IHost> StartInAsync(string chroot) => StartAsync(
            options =>
            {
                options.ConnectionString = server.Administrator.Server + chroot;
                options.Tls = new() { Enabled = true, AuthoritiesFile = server.Administrator.TlsCa, CertificateFile = isFromCode ? null : file };
            },
            isFromCode ? certificate : null);
    }

    private static async Task<IHost> StartAsync(Action<CoordinationOptions> configure, X509Certificate2? certificate = null)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        ICoordinationBuilder client = builder.Services
            .AddCoordination(configure + (static options => options.SessionTimeout = options.OperationTimeout = Hang.Limit))
            .PersistDataProtectionKeys(applicationName: "shop");
        if (certificate is not null)
            client.ConfigureTls(tls => tls.ClientCertificates = [certificate]);
        IHost host = builder.Build();
        try
        {
            await host.StartAsync();
            return host;
        }
        catch
        {
            host.Dispose();
            throw;
        }
    }
}
