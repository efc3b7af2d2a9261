using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Coordination.Protocol;
using Coordination.Server.Slow.Tests;
using Coordination.Server.Slow.Tests.Liveness;
using Coordination.Server.Tests.Hosting;
using Coordination.Testing;

namespace Coordination.Server.Tests.Memory;

/// <summary>One host uses up every share of a member's memory at once, while clients on another host keep working.</summary>
[Collection(nameof(Exclusive))]
public sealed class CombinedPressureTests(ITestOutputHelper output) : IAsyncDisposable
{
    private const int ValueSize = 300_000;
    private const string UnreadLimitEvent = "maxTotalUnreadBytes";
    private const int SessionTimeout = 600_000;

    private static readonly IPAddress LeakingHost = IPAddress.Parse("127.0.0.2");

    private readonly TempDirectory _directory = new();
    private readonly TestAuthority _authority = new();
    private readonly List<RawClient> _clients = [];
    private SslClientAuthenticationOptions? _tls;
    private CappedServers? _servers;

    public async ValueTask DisposeAsync()
    {
        _clients.ForEach(static client => client.Dispose());
        if (_servers is not null)
        {
            output.WriteLine(_servers.ToString());
            await _servers.DisposeAsync();
        }

        _authority.Dispose();
        _directory.Dispose();
    }

    [Theory]
    [InlineData(192, false, true)]
    [InlineData(192, true, true)]
    [InlineData(192, true, false)]
    [InlineData(768, false, true)]
    public async Task A_member_under_every_kind_of_pressure_takes_over_the_locks_of_a_failed_one(int heapMiB, bool usesTls, bool leads)
    {
        CappedServers servers = _servers = await CappedServers.StartAsync(3, heapMiB, settings: Configure(usesTls));
        int leader = await servers.ServeAsync();
        MemberProcess pressed = servers.Members[leads ? leader : (leader + 1) % 3];
        MemberProcess failing = servers.Members[(leader + 2) % 3];
        RawClient holder = await ConnectAsync(failing, IPAddress.Loopback);
        Assert.Equal(ErrorCode.Ok, (await holder.CreateAsync("/held", [], CreateMode.Ephemeral)).Header.Error);

        await PressAsync(pressed);
        await failing.KillAsync();

        RawClient resumed = await ConnectAsync(pressed, IPAddress.Loopback, holder.Session);
        RawClient waiter = await ConnectAsync(pressed, IPAddress.Loopback);
        RawReply held = await waiter.CallAsync(OpCode.Exists, new ExistsRequest("/held", Watch: true));
        Assert.Equal(holder.Session.SessionId, held.As<ExistsResponse>().Stat.EphemeralOwner);
        await resumed.CallAsync(OpCode.Delete, new DeleteRequest("/held", -1));
        Assert.Equal(WellKnownXid.Notification, (await waiter.ReadReplyAsync())?.Header.Xid);
        Assert.Equal(ErrorCode.Ok, (await waiter.CreateAsync("/held", [], CreateMode.Ephemeral)).Header.Error);
        Assert.Equal(leader, await servers.ServeAsync());
    }

    [Fact]
    public async Task A_member_that_was_under_every_kind_of_pressure_can_load_a_snapshot()
    {
        CappedServers servers = _servers = await CappedServers.StartAsync(3, heapMiB: 192, settings: Configure(usesTls: true));
        int leader = await servers.ServeAsync();
        MemberProcess pressed = servers.Members[(leader + 1) % 3];
        RawClient writer = await ConnectAsync(servers.Members[leader], IPAddress.Loopback);
        await PressAsync(pressed);
        long before = await servers.MonitorAsync(leader, "zk_snap_count");

        pressed.Pause();
        await OverwriteAsync(writer, values: 100);
        pressed.Resume();
        await OverwriteAsync(writer, values: 100);

        Assert.Equal(leader, await servers.ServeAsync());
        Assert.True(await servers.MonitorAsync(leader, "zk_snap_count") > before);
        Assert.DoesNotMatch("OutOfMemory|Insufficient memory", pressed.Process.Output);
        Report(pressed, "a snapshot from the leader");
    }

    private static async Task OverwriteAsync(RawClient writer, int values)
    {
        byte[] value = new byte[ValueSize];
        for (int i = 0; i < 3 * values; i++)
            Assert.Equal(ErrorCode.Ok, (await writer.CallAsync(OpCode.SetData, new SetDataRequest($"/n{i % values}", value, -1))).Header.Error);
    }

    private void Report(MemberProcess member, string cause) => output.WriteLine(
        $"With {cause}: {File.ReadLines($"/proc/{member.Process.Id}/status").Single(static line => line.StartsWith("RssAnon", StringComparison.Ordinal))}");

    private async Task PressAsync(MemberProcess member)
    {
        RawClient writer = await ConnectAsync(member, LeakingHost);
        int values = await writer.FillTreeAsync(ValueSize);
        Report(member, "a full tree");
        for (int i = 0; i < 20; i++)
            await (await ConnectAsync(member, LeakingHost)).LeakWatchesAsync(restores: false);
        Report(member, "leaked watches");

        List<RawClient> leaked = [];
        await Assert.ThrowsAnyAsync<IOException>(async () =>
        {
            while (leaked.Count < 15_000)
                leaked.Add(await ConnectAsync(member, LeakingHost));
        });
        Report(member, $"{leaked.Count} leaked sessions");

        // An incomplete request keeps its receive buffer.
        foreach (RawClient client in leaked.Skip(300))
            await client.SendBytesAsync(new byte[] { 0, 0, 1, 0, 0 });
        Report(member, "incomplete requests");

        using FrameBuffer reads = new();
        for (int i = 0; i < 30; i++)
            RawClient.WriteFrame(reads, i + 1, OpCode.GetData, new GetDataRequest("/n0", Watch: false));
        foreach (RawClient client in leaked.Take(300))
            await client.SendBytesAsync(reads.WrittenMemory);
        for (int round = 0; !member.HasLogged(UnreadLimitEvent); round++)
        {
            Assert.True(round < 100, "The unread responses never reached their limit.");
            await OverwriteAsync(writer, values);
        }

        Report(member, "unread responses and snapshots");

        // These connections send the header of a TLS record, and no more.
        for (int i = 0; _tls is not null && i < 15_000; i++)
            await (await DialAsync(member, LeakingHost)).SendBytesAsync(new byte[] { 0x16, 3, 1, 8, 0 });
        await OverwriteAsync(writer, values);
        Report(member, "incomplete handshakes");
    }

    private Dictionary<string, string> Configure(bool usesTls)
    {
        Dictionary<string, string> settings = new() { ["maxSessionTimeout"] = $"{SessionTimeout}", ["snapSizeLimitInKb"] = "50000" };
        if (!usesTls)
            return settings;

        X509Certificate2 certificate = _authority.Issue("CN=member");
        TestAuthority.WritePem(_directory.Combine("member.pem"), certificate);
        File.WriteAllText(_directory.Combine("trust.pem"), _authority.Root.ExportCertificatePem());
        settings["sslQuorum"] = settings["client.portUnification"] = "true";
        settings["ssl.keyStore.location"] = settings["ssl.quorum.keyStore.location"] = _directory.Combine("member.pem");
        settings["ssl.trustStore.location"] = settings["ssl.quorum.trustStore.location"] = _directory.Combine("trust.pem");
        _tls = new()
        {
            TargetHost = "localhost",
            ClientCertificateContext = SslStreamCertificateContext.Create(certificate, null, offline: true),
            CertificateChainPolicy = new()
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                CustomTrustStore = { _authority.Root },
                RevocationMode = X509RevocationMode.NoCheck,
            },
        };
        return settings;
    }

    private async Task<RawClient> DialAsync(MemberProcess member, IPAddress host)
    {
        _clients.Add(await RawClient.DialAsync(member.Endpoint, receiveBuffer: 16 << 10, from: host));
        return _clients[^1];
    }

    private async Task<RawClient> ConnectAsync(MemberProcess member, IPAddress host, ConnectResponse? session = null)
    {
        RawClient client = await DialAsync(member, host);
        if (_tls is not null)
            await client.BeginTlsAsync(_tls);
        await client.HandshakeAsync(new ConnectRequest(0, 0, SessionTimeout, session?.SessionId ?? 0, session?.Password ?? new byte[16], false));
        return client;
    }
}
