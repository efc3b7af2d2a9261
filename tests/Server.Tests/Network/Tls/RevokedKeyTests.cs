using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Coordination.Protocol;
using Coordination.Server.Tests.Admin.Http;
using Coordination.Server.Tests.Hosting;
using Coordination.Server.Tests.Runtime.Backup;
using Coordination.Testing;

namespace Coordination.Server.Tests.Network.Tls;

public sealed class RevokedKeyTests : IAsyncLifetime
{
    private TlsFixture _fixture = null!;
    private X509Certificate2 _old = null!;
    private X509Certificate2 _renewed = null!;

    private string Entry => $"/zookeeper/revoked/{Convert.ToHexStringLower(SHA256.HashData(_old.GetECDsaPublicKey()!.ExportSubjectPublicKeyInfo()))}";

    public async ValueTask InitializeAsync()
    {
        _fixture = await TlsFixture.StartAsync(static (options, fixture) =>
        {
            options.Security.SuperSubject = "CN=admin";
            (options.Admin.Port, options.Admin.ForceHttps, options.Admin.RequireClientCertificate) = (0, true, true);
            options.QuorumTls.Certificate = fixture.Authority.Issue("CN=server");
            options.QuorumTls.TrustedRoots.Add(fixture.Authority.Root);
        });
        (_old, _renewed) = (_fixture.Authority.Issue("CN=admin"), _fixture.Authority.Issue("CN=admin"));
    }

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Fact]
    public async Task Revocation_closes_the_keys_connections_and_only_a_renewed_certificate_resumes_the_session()
    {
        using RawClient open = await _fixture.ConnectAsync(_old);
        using RawClient silent = await _fixture.DialAsync(_old);

        await RevokeAsync();

        Assert.Empty(await open.ReadToEndAsync());
        Assert.Empty(await silent.ReadToEndAsync());
        Assert.False(await _fixture.IsServedAsync(_old));
        Assert.Equal(("", "imok"), (await AskAsync(_old, "ruok"), await AskAsync(_renewed, "ruok")));
        Assert.Equal((0, open.Session.SessionId), (await ResumeAsync(_old, open), await ResumeAsync(_renewed, open)));
        Assert.Equal("1", (await _fixture.Server.Host.MntrAsync())["zk_revoked_certificates"]);
        Assert.Single(_fixture.Server.Log, line => line.Contains($"\"CN=admin\" is revoked by {Entry}", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Reconnecting_with_a_revoked_certificate_does_not_keep_the_session_alive()
    {
        using RawClient holder = await _fixture.ConnectAsync(_old);
        using RawClient observer = await _fixture.Server.ConnectAsync(60_000);
        await holder.CreateAsync("/lock", [1], CreateMode.Ephemeral);
        await RevokeAsync();

        for (int i = 0; i < 3; i++)
        {
            Assert.NotNull(await observer.ReadAsync("/lock"));
            await ResumeAsync(_old, holder);
            _fixture.Server.Time.Advance(TimeSpan.FromSeconds(4));
        }

        await Eventually.HoldsAsync(async () => await observer.ReadAsync("/lock") is null, static () => "the session did not expire");
    }

    [Fact]
    public async Task Admin_server_names_a_rejected_certificate()
    {
        using X509Certificate2 expired = _fixture.Authority.Issue("CN=backup", from: -3, until: -1);

        Assert.Empty(await AskAsync(expired, "GET /commands/ruok HTTP/1.0\r\n\r\n", _fixture.Server.Host.Http!.AdminEndpoint));

        await Eventually.HoldsAsync(
            () => _fixture.Server.Log.Any(static line => line.Contains("\"CN=backup\" expired at", StringComparison.Ordinal)),
            () => string.Join('\n', _fixture.Server.Log));
    }

    [Fact]
    public async Task Admin_server_closes_and_refuses_the_keys_connections()
    {
        const string Request = "GET /commands/ruok HTTP/1.0\r\n\r\n";
        IPEndPoint admin = _fixture.Server.Host.Http!.AdminEndpoint!;
        using RawClient open = await _fixture.DialAsync(_old, admin);
        await open.SendBytesAsync("GET /commands/ruok HTTP/1.1\r\nHost: localhost\r\n\r\n"u8.ToArray());
        Assert.NotEqual(0, await open.ReceiveAsync(new byte[1]));

        await RevokeAsync();

        await open.ReadToEndAsync();
        Assert.Contains(_fixture.Server.Log, static line => line.StartsWith("504 ", StringComparison.Ordinal));
        Assert.Empty(await AskAsync(_old, Request, admin));
        Assert.Contains("200 OK", await AskAsync(_renewed, Request, admin), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Revocation_survives_a_restart_until_a_member_that_ignores_it_lets_the_administrator_undo_it()
    {
        await RevokeAsync();
        await _fixture.RestartAsync();
        Assert.False(await _fixture.IsServedAsync(_old));

        await _fixture.RestartAsync(static options => options.Security.IgnoreRevocations = true);
        Assert.DoesNotContain("zk_revoked_certificates", await _fixture.Server.Host.MntrAsync());
        using (RawClient admin = await _fixture.ConnectAsync(_old))
            await admin.CallAsync(OpCode.Delete, new DeleteRequest(Entry, -1));

        await _fixture.RestartAsync(static options => options.Security.IgnoreRevocations = false);
        Assert.True(await _fixture.IsServedAsync(_old));
    }

    [Fact]
    public async Task Revocation_applies_when_the_same_transaction_removes_another_entry()
    {
        string other = $"/zookeeper/revoked/{new string('a', 64)}";
        using RawClient admin = await _fixture.ConnectAsync(_renewed);
        await admin.CreateAsync("/zookeeper/revoked", []);
        await admin.CreateAsync(other, []);

        await admin.CallAsync(OpCode.Multi, new MultiRequest([new(OpCode.Delete, other, Version: -1), new(OpCode.Create, Entry, [], Acl.Open)]));

        Assert.False(await _fixture.IsServedAsync(_old));
    }

    [Fact]
    public async Task Restore_keeps_the_revocations_of_both_the_backup_and_the_replaced_data()
    {
        byte[] before = (await _fixture.Server.Host.SnapshotAsync()).File;
        await RevokeAsync();
        byte[] after = (await _fixture.Server.Host.SnapshotAsync()).File;
        using (RawClient admin = await _fixture.ConnectAsync(_renewed))
            await admin.CallAsync(OpCode.Delete, new DeleteRequest(Entry, -1));
        Assert.Equal("imok", await AskAsync(_old, "ruok"));

        foreach (byte[] backup in (byte[][])[after, before])
        {
            await _fixture.Server.Host.RestoreAsync(backup);
            Assert.Equal(("imok", ""), (await AskAsync(_renewed, "ruok"), await AskAsync(_old, "ruok")));
        }
    }

    private static bool IsDisconnect(Exception e) => e is AuthenticationException or IOException or SocketException;

    private async Task RevokeAsync()
    {
        using RawClient admin = await _fixture.ConnectAsync(_renewed);
        await admin.CreateAsync("/zookeeper/revoked", []);
        Assert.Equal(ErrorCode.Ok, (await admin.CreateAsync(Entry, [])).Header.Error);
    }

    private async Task<long> ResumeAsync(X509Certificate2 certificate, RawClient earlier)
    {
        try
        {
            using RawClient client = await _fixture.DialAsync(certificate);
            return (await client.HandshakeAsync(new ConnectRequest(0, 0, 10_000, earlier.Session.SessionId, earlier.Session.Password, false))).SessionId;
        }
        catch (Exception e) when (IsDisconnect(e))
        {
            return 0;
        }
    }

    private async Task<string> AskAsync(X509Certificate2 certificate, string request, IPEndPoint? endpoint = null)
    {
        try
        {
            using RawClient client = await _fixture.DialAsync(certificate, endpoint);
            await client.SendBytesAsync(Encoding.ASCII.GetBytes(request));
            return Encoding.UTF8.GetString(await client.ReadToEndAsync());
        }
        catch (Exception e) when (IsDisconnect(e))
        {
            return "";
        }
    }
}
