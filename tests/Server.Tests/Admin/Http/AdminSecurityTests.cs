using System.Net;
using System.Security.Cryptography.X509Certificates;
using Coordination.Protocol;
using Coordination.Server.Admin;
using Coordination.Server.Tests.Hosting;
using Coordination.Testing;

namespace Coordination.Server.Tests.Admin.Http;

public sealed class AdminSecurityTests : IDisposable
{
    private const string Super = "digest super:open sesame";
    private const string Reset = "/commands/stat_reset";

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Only_the_superuser_may_run_protected_commands_if_the_root_ACL_is_open(bool skipAcl)
    {
        CoordinationServerOptions options = Options();
        options.Security.SkipAccessLists = skipAcl;
        await using TestServer server = await TestServer.StartAsync(options);
        AdminCommand[] guarded = [.. AdminCommands.All.Where(static command => command.IsProtected)];
        Assert.Equal(
            [
                "close_untrusted", "connection_stat_reset", "end_restore_hold", "observer_connection_stat_reset", "restore", "set_trace_mask", "snapshot",
                "stat_reset", "transfer_leadership", "trust",
            ],
            guarded.Select(static command => command.Name));

        (string? Header, int Status)[] callers =
        [
            (null, 401), ("digest", 401), ("ip", 401), ("x509", 401), ("world anyone", 401), ("super", 401), ("open sesame", 401),
            ("digest super:sesame", 403), ("digest guest:open sesame", 403), ("digest sesame", 403),
        ];
        foreach (AdminCommand command in guarded)
        {
            foreach ((string? header, int status) in callers)
            {
                HttpReply reply = await HttpProbe.SendAsync(
                    new HttpMethod(command.Method), $"http://{server.Host.Http!.AdminEndpoint}/commands/{command.Name}?traceMask=1", header);
                Assert.Equal((command.Name, header, status), (command.Name, header, (int)reply.Status));
                Assert.DoesNotContain("sesame", reply.Text, StringComparison.Ordinal);
            }
        }

        Assert.Equal(306, (await server.Host.GetAsync("/commands/gtmk")).Json.GetProperty("tracemask").GetInt64());
        Assert.Null((await server.Host.GetAsync("/commands/stmk?traceMask=7", Super)).Error);
        Assert.Equal(7, (await server.Host.GetAsync("/commands/gtmk")).Json.GetProperty("tracemask").GetInt64());
        Assert.Contains(server.Log, static line => line.StartsWith("883 ", StringComparison.Ordinal));
        Assert.DoesNotContain(server.Log, static line => line.Contains("sesame", StringComparison.Ordinal));
    }

    [Fact]
    public async Task By_default_only_the_superuser_is_admitted_whatever_the_root_ACL_says()
    {
        await using TestServer server = await TestServer.StartAsync(Options());
        await SetRootAclAsync(server, [.. Acl.Open, new Acl(Permissions.All, "digest", DigestIdentity.Create("app", "pw"))]);

        foreach (AdminCommand command in AdminCommands.All.Where(static command => command.IsProtected))
        {
            HttpReply reply = await HttpProbe.SendAsync(
                new HttpMethod(command.Method), $"http://{server.Host.Http!.AdminEndpoint}/commands/{command.Name}", "digest app:pw");
            Assert.Equal((command.Name, HttpStatusCode.Forbidden), (command.Name, reply.Status));
        }

        Assert.Equal("1", (await server.Host.MntrAsync())["zk_admin_users"]);
        Assert.NotEqual("0", (await server.Host.MntrAsync())["zk_packets_received"]);
        Assert.Equal(HttpStatusCode.OK, (await server.Host.GetAsync(Reset, "Digest  super:open sesame")).Status);
        Assert.Equal("0", (await server.Host.MntrAsync())["zk_packets_received"]);
        Assert.Equal(HttpStatusCode.OK, (await server.Host.GetAsync("/commands/snapshot?streaming=false", Super)).Status);
    }

    [Theory]
    [InlineData(true, HttpStatusCode.OK)]
    [InlineData(false, HttpStatusCode.Forbidden)]
    public async Task Configured_admin_users_replace_the_default(bool namesSuper, HttpStatusCode super)
    {
        CoordinationServerOptions options = Options();
        options.Security.SkipAccessLists = true;
        options.Admin.Users = [$"digest:{DigestIdentity.Create("ops", "pw")}", namesSuper ? "super" : "x509:CN=ops,O=Example"];
        await using TestServer server = await TestServer.StartAsync(options);
        await SetRootAclAsync(server, new Acl(Permissions.All, "digest", DigestIdentity.Create("app", "pw")));

        Assert.Equal(HttpStatusCode.Forbidden, (await server.Host.GetAsync("/commands/snapshot", "digest app:pw")).Status);
        Assert.Equal(HttpStatusCode.Forbidden, (await server.Host.GetAsync(Reset, "digest ops:wrong")).Status);
        Assert.Equal(HttpStatusCode.OK, (await server.Host.GetAsync(Reset, "digest ops:pw")).Status);
        Assert.Equal(super, (await server.Host.GetAsync(Reset, Super)).Status);
        Assert.DoesNotContain(DigestIdentity.Create("ops", "pw"), (await server.Host.GetAsync("/commands/sysp")).Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("ops")]
    [InlineData("digest:ops")]
    [InlineData("digest:ops:opensesame12")]
    [InlineData("super,digest:ops:sesame")]
    [InlineData("world:anyone")]
    [InlineData("x509:")]
    [InlineData("x509:CN=ops, O=Example")]
    public void Invalid_admin_user_entry_prevents_the_start(string user)
    {
        CoordinationServerOptions options = Options();
        options.Admin.Users = ["super", user];

        string message = Assert.Throws<ServerConfigurationException>(options.Validate).Message;
        Assert.Contains("entry 2 of coordination.adminUsers", message, StringComparison.Ordinal);
        Assert.DoesNotContain("sesame", message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true, HttpStatusCode.BadRequest)]
    [InlineData(false, HttpStatusCode.OK)]
    public async Task HTTPS_port_accepts_plain_HTTP_only_with_port_unification(bool force, HttpStatusCode plain)
    {
        using TestAuthority authority = new();
        CoordinationServerOptions options = Options(authority);
        (options.Admin.ForceHttps, options.Admin.PortUnification) = (force, true);
        await using TestServer server = await TestServer.StartAsync(options);

        Assert.Null((await GetSecurelyAsync(server, authority, null, "/commands/ruok")).Error);
        Assert.Equal(plain, (await server.Host.GetAsync("/commands/ruok")).Status);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Admin_server_rejects_untrusted_client_certificates_and_authorizes_trusted_ones_by_subject(bool isNamed)
    {
        using TestAuthority authority = new();
        using TestAuthority other = new();
        CoordinationServerOptions options = Options(authority);
        (options.Admin.ForceHttps, options.Admin.RequireClientCertificate) = (true, true);
        (options.Tls.Port, options.Tls.Certificate, options.Tls.ClientCertificates) = (0, options.QuorumTls.Certificate, ClientCertificates.None);
        options.Admin.Users = isNamed ? ["x509:CN=ops"] : [];
        options.Security.SuperSubject = isNamed ? null : "CN=ops";
        await using TestServer server = await TestServer.StartAsync(options);
        await SetRootAclAsync(server, new Acl(Permissions.All, "x509", "CN=app"));

        await Assert.ThrowsAsync<HttpRequestException>(() => GetSecurelyAsync(server, authority, null, "/commands/ruok"));
        await Assert.ThrowsAsync<HttpRequestException>(() => GetSecurelyAsync(server, authority, other.Issue("CN=ops"), "/commands/ruok"));
        Assert.Equal(HttpStatusCode.Forbidden, (await GetSecurelyAsync(server, authority, authority.Issue("CN=app"), Reset)).Status);
        Assert.Equal(HttpStatusCode.OK, (await GetSecurelyAsync(server, authority, authority.Issue("CN=ops"), Reset)).Status);
    }

    [Fact]
    public async Task Exempting_the_probes_from_the_client_certificate_opens_no_other_path()
    {
        using TestAuthority authority = new();
        using TestAuthority other = new();
        CoordinationServerOptions options = Options(authority);
        (options.Admin.ForceHttps, options.Admin.RequireClientCertificate, options.Admin.AllowProbesWithoutCertificate) = (true, true, true);
        options.Admin.Users = ["x509:CN=ops"];
        (options.Tls.Port, options.Tls.Certificate, options.Tls.ClientCertificates) = (0, options.QuorumTls.Certificate, ClientCertificates.None);
        await using TestServer server = await TestServer.StartAsync(options);

        foreach (string path in (string[])["/health/live", "/health/ready"])
            Assert.Equal(HttpStatusCode.OK, (await GetSecurelyAsync(server, authority, null, path)).Status);
        foreach (string path in (string[])["/commands", "/commands/ruok", "/commands/conf", "/health/live/../../commands/conf", Reset])
            Assert.Equal(HttpStatusCode.Unauthorized, (await GetSecurelyAsync(server, authority, null, path)).Status);
        await Assert.ThrowsAsync<HttpRequestException>(() => GetSecurelyAsync(server, authority, other.Issue("CN=ops"), "/commands/ruok"));
        Assert.Equal(HttpStatusCode.OK, (await GetSecurelyAsync(server, authority, authority.Issue("CN=ops"), Reset)).Status);
    }

    [Fact]
    public async Task With_inherited_ACLs_the_commands_that_list_paths_need_authorization()
    {
        CoordinationServerOptions options = Options();
        options.Security.InheritAcls = true;
        await using TestServer server = await TestServer.StartAsync(options);

        foreach (string path in (string[])["/commands/dump", "/commands/wchc", "/commands/wchp"])
        {
            Assert.Equal(HttpStatusCode.Unauthorized, (await server.Host.GetAsync(path)).Status);
            Assert.Equal(HttpStatusCode.OK, (await server.Host.GetAsync(path, Super)).Status);
        }
    }

    private static async Task SetRootAclAsync(TestServer server, params Acl[] acl)
    {
        using RawClient client = await server.ConnectAsync();
        Assert.Equal(ErrorCode.Ok, (await client.CallAsync(OpCode.SetAcl, new SetAclRequest("/", acl, -1))).Header.Error);
    }

    private static async Task<HttpReply> GetSecurelyAsync(TestServer server, TestAuthority authority, X509Certificate2? certificate, string path)
    {
        using SocketsHttpHandler handler = new() { UseProxy = false };
        handler.SslOptions.CertificateChainPolicy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            CustomTrustStore = { authority.Root },
        };
        if (certificate is not null)
            handler.SslOptions.LocalCertificateSelectionCallback = (_, _, _, _, _) => certificate;
        using HttpClient client = new(handler);
        return await HttpProbe.SendAsync(HttpMethod.Get, $"https://{server.Host.Http!.AdminEndpoint}{path}", "x509", client: client);
    }

    private CoordinationServerOptions Options(TestAuthority? authority = null)
    {
        CoordinationServerOptions options = HttpProbe.Options(_directory.Path);
        options.Security.SuperDigest = DigestIdentity.Create("super", "open sesame");
        if (authority is not null)
        {
            options.QuorumTls.Certificate = authority.Issue("CN=server", TestAuthority.AddLocalNames);
            options.QuorumTls.TrustedRoots.Add(authority.Root);
        }

        return options;
    }
}
