using System.Net;
using System.Net.Sockets;
using System.Text;
using Coordination.Protocol;
using Coordination.Server.Configuration;
using Coordination.Server.Network;
using Coordination.Server.Runtime;
using Coordination.Server.Tests.Hosting;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Server.Tests.Embedded;

public sealed class EmbeddedEnsembleTests(ITestOutputHelper output) : IDisposable
{
    private static readonly TimeSpan SyncLimit = new EmbeddedEnsembleOptions().TickTime * new EmbeddedEnsembleOptions().SyncLimit;

    private readonly FakeTimeProvider _time = new();
    private readonly MemberLog _log = new();

    public void Dispose()
    {
        output.WriteLine(_log.ToString());
        _log.Dispose();
    }

    [Fact]
    public async Task Ensemble_starts_with_a_leader_and_deletes_its_directory_on_dispose()
    {
        string directory;
        await using (EmbeddedEnsemble ensemble = await StartAsync())
        {
            directory = ensemble.DataDirectory;
            EmbeddedMember leader = Assert.Single(ensemble.Members, static member => member.State == EmbeddedMemberState.Leading);
            Assert.Same(leader, ensemble.Leader);
            Assert.Equal(2, ensemble.Members.Count(static member => member.State == EmbeddedMemberState.Following));
            Assert.Equal(string.Join(',', ensemble.Members.Select(static member => member.ConnectionString)), ensemble.ConnectionString);

            using RawClient writer = await ConnectAsync(ensemble.Members[0]);
            Assert.Equal(ErrorCode.Ok, (await writer.CreateAsync("/a", [1])).Header.Error);
            foreach (EmbeddedMember member in ensemble.Members)
                Assert.Equal([1], await ReadAfterSyncAsync(member, "/a"));
        }

        Assert.False(Directory.Exists(directory));
    }

    [Theory]
    [InlineData(TransportKind.Polling)]
    [InlineData(TransportKind.Streams)]
    internal async Task Ensemble_fails_over_when_the_leader_is_killed_and_the_old_leader_catches_up(TransportKind transport)
    {
        await using EmbeddedEnsemble ensemble = await StartAsync(Over(transport));
        EmbeddedMember old = ensemble.Leader!;
        int epoch = old.Epoch;

        await ensemble.KillAsync(old.Id);
        Assert.Equal(EmbeddedMemberState.Stopped, old.State);
        await ensemble.WaitAsync(all => all.Leader is { } next && next.Epoch > epoch).AsTask().WaitAsync(Hang.Limit);
        Assert.NotSame(old, ensemble.Leader);
        using RawClient writer = await ConnectAsync(ensemble.Leader!);
        Assert.Equal(ErrorCode.Ok, (await writer.CreateAsync("/while-away", [])).Header.Error);

        await ensemble.RestartAsync(old.Id);
        await ensemble.WaitForMemberAsync(old.Id).AsTask().WaitAsync(Hang.Limit);
        Assert.Equal(EmbeddedMemberState.Following, old.State);
        Assert.NotNull(await ReadAfterSyncAsync(old, "/while-away"));
    }

    [Theory]
    [InlineData(TransportKind.Polling)]
    [InlineData(TransportKind.Streams)]
    internal async Task Stopping_the_leader_transfers_leadership_first(TransportKind transport)
    {
        await using EmbeddedEnsemble ensemble = await StartAsync(Over(transport));
        EmbeddedMember old = ensemble.Leader!;
        int epoch = old.Epoch;

        await ensemble.StopAsync(old.Id);

        // The successor starts a new epoch without waiting for a timeout. Capture that epoch when it first appears, because the successor
        // steps down if the stopped leader was its only follower.
        int next = 0;
        await ensemble.WaitAsync(all => (next = all.Leader?.Epoch ?? 0) > 0).AsTask().WaitAsync(Hang.Limit);
        Assert.True(next > epoch);
        await ensemble.RestartAsync(old.Id);
        await ensemble.WaitForMemberAsync(old.Id).AsTask().WaitAsync(Hang.Limit);
    }

    [Fact]
    public async Task Leadership_is_transferred_to_the_requested_member()
    {
        await using EmbeddedEnsemble ensemble = await StartAsync();
        foreach (long id in new long[] { 1, 2, 3, 1 })
            await ensemble.MakeLeaderAsync(id, Hang.Limit, TestContext.Current.CancellationToken);
    }

    /// <summary>The leader pauses writes for one tick. With this tick, an ordinary fsync takes as long as a stall does with the default.</summary>
    [Fact]
    public async Task Leadership_transfer_succeeds_if_the_successor_needs_more_than_a_tick_to_catch_up()
    {
        int limit = (int)Hang.Limit.TotalMilliseconds;
        EmbeddedEnsembleOptions options = new()
        {
            TickTime = TimeSpan.FromMilliseconds(1),
            InitLimit = limit,
            SyncLimit = limit,
            Configure = static (_, member) => member.Ensemble.HeartbeatTimeout = TimeSpan.Zero,
        };
        await using EmbeddedEnsemble ensemble = await EmbeddedEnsemble.StartAsync(3, options, Cancellation);
        using RawClient writer = await ConnectAsync(ensemble[1]);
        await writer.CreateAsync("/load", []);
        for (int round = 0; round < 6; round++)
        {
            long successor = (ensemble.Leader!.Id % 3) + 1;
            await ensemble.WaitForMemberAsync(successor, Cancellation);
            Task transfer = ensemble.TransferLeadershipAsync(successor, Cancellation).AsTask();
            while (!transfer.IsCompleted)
                await writer.CallAsync(OpCode.SetData, new SetDataRequest("/load", new byte[500_000], -1));
            await transfer;
        }

        Assert.True(ensemble.Leader!.Epoch >= 7);
    }

    /// <summary>The paused member's connections stay open, and its silence has not been detected yet.</summary>
    [Fact]
    public async Task Leadership_transfer_to_a_paused_member_fails_without_blocking_writes()
    {
        await using EmbeddedEnsemble ensemble = await StartAsync();
        EmbeddedMember leader = ensemble.Leader!;
        EmbeddedMember silent = ensemble.Members.First(member => member != leader);
        using RawClient writer = await ConnectAsync(leader);
        await ensemble.PauseAsync(silent.Id);
        Task<TransferOutcome> transfer = leader.Host!.TransferLeadershipAsync(silent.Id);
        Assert.Equal(ErrorCode.Ok, (await writer.CreateAsync("/meanwhile", [])).Header.Error);
        _time.Advance(SyncLimit);
        Assert.NotNull((await transfer.WaitAsync(Hang.Limit)).Rejection);
        Assert.Same(leader, ensemble.Leader);
    }

    [Fact]
    public async Task Partitioned_leader_disconnects_its_clients_and_follows_after_the_partition_heals()
    {
        await using EmbeddedEnsemble ensemble = await StartAsync();
        EmbeddedMember old = ensemble.Leader!;
        int epoch = old.Epoch;
        using RawClient stranded = await ConnectAsync(old);
        long[] others = [.. ensemble.Members.Where(member => member != old).Select(static member => member.Id)];

        await ensemble.PartitionAsync([old.Id], others);
        Task<byte[]> cut = stranded.ReadToEndAsync();
        await ensemble.WaitAsync(all => all.Leader is { } next && next.Epoch > epoch && old.State == EmbeddedMemberState.Looking).AsTask().WaitAsync(Hang.Limit);
        _time.Advance(SyncLimit);
        await cut.WaitAsync(Hang.Limit);
        using RawClient writer = await ConnectAsync(ensemble.Leader!);
        Assert.Equal(ErrorCode.Ok, (await writer.CreateAsync("/majority", [])).Header.Error);

        await ensemble.HealAsync();
        await ensemble.WaitForMemberAsync(old.Id).AsTask().WaitAsync(Hang.Limit);
        Assert.Equal(EmbeddedMemberState.Following, old.State);
        Assert.NotNull(await ReadAfterSyncAsync(old, "/majority"));
    }

    [Fact]
    public async Task Paused_leader_is_replaced_and_follows_when_resumed()
    {
        await using EmbeddedEnsemble ensemble = await StartAsync();
        EmbeddedMember old = ensemble.Leader!;
        int epoch = old.Epoch;

        await ensemble.PauseAsync(old.Id);
        Assert.Equal(EmbeddedMemberState.Paused, old.State);
        Assert.Equal(EmbeddedMemberState.Paused, (await old.GetFiguresAsync()).State);
        _time.Advance(SyncLimit);
        await ensemble.WaitAsync(all => all.Leader is { } next && next.Epoch > epoch).AsTask().WaitAsync(Hang.Limit);

        await ensemble.ResumeAsync(old.Id);
        await ensemble.WaitAsync(_ => old.State == EmbeddedMemberState.Following).AsTask().WaitAsync(Hang.Limit);

        // Killing a paused member must also release its ports and files.
        await ensemble.PauseAsync(old.Id);
        await ensemble.KillAsync(old.Id);
        await ensemble.RestartAsync(old.Id);
        await ensemble.WaitForMemberAsync(old.Id).AsTask().WaitAsync(Hang.Limit);
    }

    [Fact]
    public async Task New_ensemble_recovers_sessions_and_znodes_from_the_directory_of_a_killed_ensemble()
    {
        using TempDirectory directory = new("ensemble-");
        EmbeddedEnsembleOptions options = new() { DataDirectory = directory.Path };
        ConnectResponse session;
        await using (EmbeddedEnsemble first = await StartAsync(options))
        {
            using RawClient client = await ConnectAsync(first.Members[1], 30_000);
            session = client.Session;
            await client.CreateAsync("/e", [5], CreateMode.Ephemeral);
            foreach (EmbeddedMember member in first.Members)
                await first.KillAsync(member.Id);
            Assert.Null(first.Leader);
        }

        await using EmbeddedEnsemble second = await StartAsync(options);
        using RawClient back = await RawClient.ConnectAsync(
            IPEndPoint.Parse(second.Members[2].ConnectionString), 30_000, session.SessionId, session.Password);
        Assert.Equal(session.SessionId, back.Session.SessionId);
        Assert.Equal([5], await back.ReadAsync("/e"));
        Assert.True(await second.ExpireSessionAsync(session.SessionId));
        Assert.Null(await ReadAfterSyncAsync(second.Members[0], "/e"));
    }

    /// <summary>
    /// If a one-voter ensemble were restarted with three voters, the two new voters could form a quorum without the acknowledged writes.
    /// </summary>
    [Fact]
    public async Task Data_directory_of_an_ensemble_with_a_different_number_of_voters_is_refused()
    {
        using TempDirectory directory = new("ensemble-");
        EmbeddedEnsembleOptions options = new() { DataDirectory = directory.Path, LoggerFactory = _log, TimeProvider = _time };
        await using (EmbeddedEnsemble one = await EmbeddedEnsemble.StartAsync(1, options))
        {
            using RawClient client = await ConnectAsync(one.Members[0]);
            await client.CreateAsync("/a", [1]);
        }

        ServerConfigurationException refused = await Assert.ThrowsAsync<ServerConfigurationException>(() => StartAsync(options));
        Assert.Contains("belongs to an ensemble of 1 voters", refused.Message, StringComparison.Ordinal);
        options.Observers = 1;
        await using EmbeddedEnsemble again = await EmbeddedEnsemble.StartAsync(1, options);
        Assert.Equal([1], await ReadAfterSyncAsync(again.Members[1], "/a"));
    }

    /// <summary>
    /// A follower would disconnect on such a transaction. The same leader would then be reelected and resend it, forever.
    /// </summary>
    [Fact]
    public async Task Request_is_refused_if_its_transaction_would_be_too_large_for_followers_to_accept()
    {
        // An unchanged epoch proves that no follower rejected a transaction and disconnected, which would cause an election.
        await using EmbeddedEnsemble ensemble = await StartAsync();
        int epoch = ensemble.Leader!.Epoch;
        foreach (EmbeddedMember member in ensemble.Members)
        {
            using RawClient client = await ConnectAsync(member);
            await client.CallAsync(OpCode.Auth, new AuthPacket(0, "digest", Encoding.UTF8.GetBytes(new string('u', 60_000) + ":p")));
            Acl[] own = [new(Permissions.All, "auth", "")];
            RawReply refused = await client.CallAsync(
                OpCode.Multi, new MultiRequest([.. Enumerable.Range(0, 40).Select(i => new MultiOperation(OpCode.Create, $"/{member.Id}-{i}", [], own))]));
            Assert.Contains(refused.As<MultiResponse>().Results, static result => result.Error == ErrorCode.InvalidAcl);
            Assert.Equal(ErrorCode.Ok, (await client.CreateAsync($"/{member.Id}", [])).Header.Error);
        }

        Assert.Equal(epoch, ensemble.Leader!.Epoch);
    }

    /// <summary>A client's auth info is forwarded with each of its requests, and can exceed the maximum request size.</summary>
    [Fact]
    public async Task Follower_forwards_a_write_from_a_client_whose_auth_info_has_the_maximum_size()
    {
        await using EmbeddedEnsemble ensemble = await StartAsync(
            new() { Configure = static (_, options) => options.MaxRequestSize = 4096 });
        int epoch = ensemble.Leader!.Epoch;
        using RawClient client = await ConnectAsync(ensemble.Members.First(member => member != ensemble.Leader));
        for (int i = 0; i < 16; i++)
            await client.CallAsync(OpCode.Auth, new AuthPacket(0, "digest", Encoding.UTF8.GetBytes($"{i}{new string('\u20ac', 1300)}:p")));
        Assert.Equal(ErrorCode.Ok, (await client.CreateAsync("/a", [])).Header.Error);
        Assert.Equal(epoch, ensemble.Leader!.Epoch);
    }

    /// <summary>The other members may need this member's vote even though it cannot lead.</summary>
    [Fact]
    public async Task Reconfigured_member_listens_on_its_new_election_port_even_if_its_new_quorum_port_is_in_use()
    {
        await using EmbeddedEnsemble ensemble = await StartAsync(new EmbeddedEnsembleOptions
        {
            Configure = static (_, options) => (options.ReconfigEnabled, options.Security.SkipAccessLists) = (true, true),
        });
        EmbeddedMember moved = ensemble.Members.First(member => member != ensemble.Leader);
        using Socket taken = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        taken.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        taken.Listen();
        using ReservedPort free = new();
        free.AllowListener();
        string joining = $"server.{moved.Id}=127.0.0.1:{((IPEndPoint)taken.LocalEndPoint!).Port}:{free.Port};127.0.0.1:{moved.Port}";
        using RawClient client = await ConnectAsync(ensemble.Leader!);
        RawReply reply = await client.CallAsync(OpCode.Reconfig, new ReconfigRequest(joining, null, null, -1));
        Assert.Equal(ErrorCode.Ok, reply.Header.Error);
        await Eventually.HoldsAsync(() => ListensAsync(free.Port), Hang.Limit, _log.ToString, TestContext.Current.CancellationToken);
    }

    [Fact]
    public async Task Observers_serve_clients_but_do_not_count_toward_the_quorum()
    {
        await using EmbeddedEnsemble ensemble = await StartAsync(new EmbeddedEnsembleOptions { Observers = 1 });
        Assert.Equal(EmbeddedMemberState.Observing, ensemble[4].State);
        using RawClient client = await ConnectAsync(ensemble[4]);
        Assert.Equal(ErrorCode.Ok, (await client.CreateAsync("/through-the-observer", [])).Header.Error);

        // After both followers are killed, the leader and the observer remain. That is only one of three voters, so there is no quorum.
        long[] voters = [.. ensemble.Members.Where(member => member.Id < 4 && member != ensemble.Leader).Select(static member => member.Id)];
        foreach (long id in voters)
            await ensemble.KillAsync(id);
        await ensemble.WaitAsync(static all => all.Leader is null).AsTask().WaitAsync(Hang.Limit);
    }

    [Fact]
    public async Task Embedded_ensemble_throws_for_invalid_options_unknown_member_ids_and_ports_in_use()
    {
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(async () => await EmbeddedEnsemble.StartAsync(0));
        await Assert.ThrowsAsync<ServerConfigurationException>(async () => await EmbeddedEnsemble.StartAsync(3, new() { SyncLimit = 0 }));
        await Assert.ThrowsAsync<ServerConfigurationException>(async () => await EmbeddedEnsemble.StartAsync(3, new() { Port = 65534 }));
        await using EmbeddedEnsemble ensemble = await StartAsync();
        Assert.Throws<ArgumentOutOfRangeException>(() => ensemble[4]);
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(async () => await ensemble.PartitionAsync([1], [2, 4]));
        await Assert.ThrowsAsync<IOException>(async () => await EmbeddedEnsemble.StartAsync(1, new() { Port = ensemble.Members[0].Port }));
    }

    private static EmbeddedEnsembleOptions Over(TransportKind transport) => new() { Configure = (_, options) => options.Transport = transport };

    private async Task<EmbeddedEnsemble> StartAsync(EmbeddedEnsembleOptions? options = null)
    {
        options ??= new EmbeddedEnsembleOptions();
        (options.TimeProvider, options.LoggerFactory) = (_time, _log);
        return await EmbeddedEnsemble.StartAsync(3, options, TestContext.Current.CancellationToken).AsTask().WaitAsync(Hang.Limit);
    }

    private static async Task<bool> ListensAsync(int port)
    {
        using Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            await socket.ConnectAsync(new IPEndPoint(IPAddress.Loopback, port), TestContext.Current.CancellationToken);
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    private static Task<RawClient> ConnectAsync(EmbeddedMember member, int timeout = 30_000) =>
        RawClient.ConnectAsync(IPEndPoint.Parse(member.ConnectionString), timeout);

    private static async Task<byte[]?> ReadAfterSyncAsync(EmbeddedMember member, string path)
    {
        using RawClient client = await ConnectAsync(member);
        await client.CallAsync(OpCode.Sync, new SyncRequest("/"));
        return await client.ReadAsync(path);
    }
}
