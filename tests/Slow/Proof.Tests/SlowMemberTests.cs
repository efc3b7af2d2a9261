using System.Buffers.Binary;
using System.Net;
using System.Security.Cryptography.X509Certificates;
using Coordination.Client;
using Coordination.Recipes;
using Coordination.Server;
using Coordination.Testing;

namespace Coordination.Proof.Tests;

/// <summary>
/// Tests the heartbeats and probes of real members in real time. <c>LeavingTests</c> of the fast suite has the variants, in virtual time.
/// </summary>
[Collection(nameof(Exclusive))]
public sealed class SlowMemberTests : IAsyncDisposable
{
    private const int HeartbeatXid = -64;
    private static readonly TimeSpan HeartbeatTimeout = TimeSpan.FromSeconds(1);

    // With this timeout, only the heartbeats can move a client before a test gives up.
    private static readonly TimeSpan SessionTimeout = 10 * Hang.Limit;

    private readonly TestAuthority _authority = new();
    private EmbeddedEnsemble _ensemble = null!;
    private bool _usesTls;
    private int _suspensions;

    private EmbeddedMember[] Followers => [.. _ensemble.Members.Where(member => member != _ensemble.Leader)];

    public async ValueTask DisposeAsync()
    {
        await _ensemble.DisposeAsync();
        _authority.Dispose();
    }

    [Fact]
    public async Task A_waiter_without_a_request_in_flight_leaves_a_silent_member()
    {
        await StartAsync(usesTls: false);
        await using var own = FaultProxy.Start(_ensemble[1].ConnectionString);
        await using CoordinationClient holder = Create(_ensemble[2].ConnectionString);
        await using CoordinationClient client = await ConnectAsync(own.ConnectionString, _ensemble[2].ConnectionString);

        await AssertHandoverAsync(holder, client, () => Task.Run(() => own.BlackHole(), Cancellation));

        Assert.Equal(_ensemble[2].ConnectionString, $"{client.Session.Server}");
    }

    [Theory]
    [InlineData(true, Traits = ["Category", "Safety"])]
    [InlineData(false)]
    public async Task A_client_with_one_address_for_all_members_leaves_a_silent_one(bool usesTls)
    {
        await StartAsync(usesTls);
        EmbeddedMember silent = Followers[0];
        await using LoadBalancer service = new(silent.ConnectionString, Followers[1].ConnectionString, _ensemble.Leader!.ConnectionString);
        await using CoordinationClient holder = Create(_ensemble.Leader.ConnectionString);
        await using CoordinationClient client = await ConnectAsync(service.ConnectionString);

        await AssertHandoverAsync(holder, client, () => _ensemble.PauseAsync(silent.Id, Cancellation).AsTask());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_client_replaces_a_connection_that_a_firewall_has_forgotten(bool usesTls)
    {
        await StartAsync(usesTls);
        await using LoadBalancer firewall = new(_ensemble[1].ConnectionString);
        await using CoordinationClient holder = Create(_ensemble[2].ConnectionString);
        await using CoordinationClient client = await ConnectAsync(firewall.ConnectionString);

        await AssertHandoverAsync(holder, client, () => Task.Run(firewall.ForgetConnections, Cancellation));
    }

    [Theory]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public async Task A_client_leaves_a_member_that_has_lost_its_peers(bool usesTls, bool isLeader)
    {
        await StartAsync(usesTls);
        EmbeddedMember own = isLeader ? _ensemble.Leader! : Followers[0];
        EmbeddedMember[] others = [.. _ensemble.Members.Where(member => member != own)];
        await using CoordinationClient holder = Create(others[0].ConnectionString);
        await using CoordinationClient client = await ConnectAsync(own.ConnectionString, others[1].ConnectionString);

        await AssertHandoverAsync(holder, client, () => _ensemble.PartitionAsync([own.Id], [others[0].Id, others[1].Id]).AsTask());

        Assert.Equal(others[1].ConnectionString, $"{client.Session.Server}");
    }

    [Fact]
    public async Task A_client_stays_while_no_member_has_a_quorum_and_through_the_election()
    {
        await StartAsync(usesTls: false);
        await using var own = FaultProxy.Start(_ensemble[1].ConnectionString);
        await using CoordinationClient client = await ConnectAsync(own.ConnectionString, _ensemble[2].ConnectionString);
        int heartbeats = 0;
        own.Filter = frame =>
        {
            if (BinaryPrimitives.ReadInt32BigEndian(frame.Body.Span) == HeartbeatXid)
                Interlocked.Increment(ref heartbeats);
            return FrameVerdict.Forward;
        };
        await _ensemble.PartitionAsync([1], [2], [3]);

        Task write = client.SetAsync("/value", "new", cancellationToken: Cancellation).AsTask();
        await Eventually.HoldsAsync(() => Volatile.Read(ref heartbeats) >= 15, () => $"{heartbeats} heartbeats arrived.");
        await _ensemble.HealAsync();
        await write;

        Assert.Equal(0, Volatile.Read(ref _suspensions));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_client_stays_during_a_long_request_and_a_long_response(bool usesTls)
    {
        await StartAsync(usesTls);
        var member = IPEndPoint.Parse(_ensemble[1].ConnectionString);
        bool isNarrow = false;
        await using var link = FaultProxy.Start(token => FaultProxy.ConnectAsync(member, token), () => async (from, to, _, token) =>
        {
            byte[] buffer = new byte[500];
            while (await from.ReceiveAsync(buffer, token) is > 0 and int count)
            {
                await to.SendAsync(buffer.AsMemory(0, count), token);
                await Task.Delay(Volatile.Read(ref isNarrow) ? HeartbeatTimeout / 15 : TimeSpan.Zero, token);
            }
        });
        await using CoordinationClient client = await ConnectAsync(link.ConnectionString, _ensemble[2].ConnectionString);
        int connections = link.AcceptedConnections;
        Volatile.Write(ref isNarrow, true);

        // The value is one TLS record, which takes two heartbeat timeouts to arrive.
        await client.SetAsync("/value", new byte[15_000], cancellationToken: Cancellation);
        Assert.NotNull(await client.TryGetAsync("/value", Cancellation));

        Assert.Equal((0, connections), (_suspensions, link.AcceptedConnections));
    }

    private static async Task AssertHandoverAsync(CoordinationClient holder, CoordinationClient waiter, Func<Task> fault)
    {
        long session = waiter.Session.Id;
        IDistributedLockHandle held = await holder.CreateLock("/lock").AcquireAsync(Cancellation);
        Task<IDistributedLockHandle> waiting = waiter.CreateLock("/lock").AcquireAsync(Cancellation).AsTask();
        await waiter.WaitForChildrenAsync("/lock", static names => names?.Count == 2, Cancellation);

        await fault();
        await held.DisposeAsync();

        await using IDistributedLockHandle next = await waiting.WaitAsync(Hang.Limit, Cancellation);
        Assert.Equal(session, waiter.Session.Id);
    }

    private async Task StartAsync(bool usesTls)
    {
        _usesTls = usesTls;
        _ensemble = await EmbeddedEnsemble.StartAsync(3, new() { SyncLimit = 5000, MaxSessionTimeout = SessionTimeout, Configure = Configure }, Cancellation);

        void Configure(long id, CoordinationServerOptions options)
        {
            options.Ensemble.HeartbeatTimeout = HeartbeatTimeout;
            if (!usesTls)
                return;

            options.Tls.OnClientPort = true;
            options.Tls.ClientCertificates = ClientCertificates.None;
            options.Tls.Certificate = _authority.Issue("CN=localhost", use: TestAuthority.ServerUse);
        }
    }

    private CoordinationClient Create(string servers)
    {
        CoordinationClientServices services = new() { ConfigureTls = _usesTls ? tls => tls.CertificateChainPolicy = TrustOnly(_authority.Root) : null };
        return TestClient.From(new() { ConnectionString = servers, SessionTimeout = SessionTimeout }, services, TimeProvider.System);

        static X509ChainPolicy TrustOnly(X509Certificate2 root) =>
            new() { TrustMode = X509ChainTrustMode.CustomRootTrust, CustomTrustStore = { root }, RevocationMode = X509RevocationMode.NoCheck };
    }

    /// <summary>Returns a client that is connected to the first address.</summary>
    private async Task<CoordinationClient> ConnectAsync(params string[] addresses)
    {
        CoordinationClient client = Create(string.Join(',', addresses));
        await client.CreateOrSetAsync("/value", "old", Cancellation);
        if ($"{client.Session.Server}" != addresses[0])
        {
            await client.DisposeAsync();
            return await ConnectAsync(addresses);
        }

        client.SessionChanges.Subscribe(change => Interlocked.Add(ref _suspensions, change.State == SessionState.Suspended ? 1 : 0));
        return client;
    }
}
