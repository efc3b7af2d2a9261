using System.Net;
using System.Net.Sockets;
using System.Reactive.Linq;
using System.Reactive.Threading.Tasks;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server.Tests.Hosting;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Server.Tests.Embedded;

/// <summary>Faults injected into an embedded link affect only that link, and only on request.</summary>
public sealed class EmbeddedLinkTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Write_is_applied_even_though_its_reply_is_lost()
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new() { TimeProvider = new FakeTimeProvider() }, Stop);
        await using EmbeddedLink link = server.OpenLink();
        await using CoordinationClient client = CoordinationClient.Create(link.ConnectionString);
        using IDisposable heartbeatsThatNeedAQuorum = client.HoldSession();
        await client.CreateAsync("/a", cancellationToken: Stop);

        Task lost = link.LoseNextReplyAsync(Stop);
        await client.TryGetAsync("/a", Stop);
        await Assert.ThrowsAsync<ZnodeExistsException>(async () => await client.CreateAsync("/a", cancellationToken: Stop));
        Assert.False((await client.BeginTransaction().Create("/b").Create("/a").TryCommitAsync(Stop)).Committed);
        Assert.False(lost.IsCompleted);
        await Assert.ThrowsAsync<OutcomeUnknownException>(async () => await client.CreateAsync("/b", cancellationToken: Stop));

        await lost.WaitAsync(Hang.Limit, Stop);
        Assert.NotNull(await client.ExistsAsync("/b", Stop));
        await client.CreateAsync("/c", cancellationToken: Stop);
    }

    [Fact]
    public async Task Multi_is_applied_even_though_its_reply_is_lost()
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new() { TimeProvider = new FakeTimeProvider() }, Stop);
        await using EmbeddedLink link = server.OpenLink();
        await using CoordinationClient client = CoordinationClient.Create(link.ConnectionString);
        await client.ConnectAsync(Stop);

        Task lost = link.LoseNextReplyAsync(Stop);
        await Assert.ThrowsAsync<OutcomeUnknownException>(async () => await client.BeginTransaction().Check("/", 0).Create("/b").TryCommitAsync(Stop));
        await lost.WaitAsync(Hang.Limit, Stop);
        Assert.NotNull(await client.ExistsAsync("/b", Stop));
    }

    [Fact]
    public async Task Session_survives_a_cut_link_and_other_clients_are_unaffected()
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new() { TimeProvider = new FakeTimeProvider() }, Stop);
        await using EmbeddedLink link = server.OpenLink();
        await using CoordinationClient client = CoordinationClient.Create(link.ConnectionString);
        await using CoordinationClient other = CoordinationClient.Create(server.ConnectionString);
        long session = (await client.ConnectAsync(Stop)).Id;
        await other.ConnectAsync(Stop);
        Task<SessionChange> suspended = NextAsync(client, SessionState.Suspended);

        await link.CutAsync();

        await suspended.WaitAsync(Hang.Limit, Stop);
        Assert.Equal(session, (await NextAsync(client, SessionState.Connected).WaitAsync(Hang.Limit, Stop)).Session.Id);
        Assert.Equal(SessionState.Connected, (await other.SessionChanges.FirstAsync()).State);
    }

    [Fact]
    public async Task Client_considers_its_session_lost_if_the_link_stays_blocked_past_the_session_timeout()
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new() { TimeProvider = new FakeTimeProvider() }, Stop);
        await using EmbeddedLink link = server.OpenLink();
        await using CoordinationClient client = CoordinationClient.Create(link.ConnectionString, static o => o.SessionTimeout = TimeSpan.FromMilliseconds(600));
        SessionInfo session = await client.ConnectAsync(Stop);
        TaskCompletionSource lost = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await using CancellationTokenRegistration registration = session.Lost.Register(lost.SetResult);

        link.Block();
        await lost.Task.WaitAsync(Hang.Limit, Stop);
        link.Restore();
        Assert.NotEqual(session.Id, (await client.ConnectAsync(Stop)).Id);
    }

    [Fact]
    public async Task Request_sent_over_a_blocked_link_arrives_after_the_link_is_unblocked()
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new() { TimeProvider = new FakeTimeProvider() }, Stop);
        await using EmbeddedLink link = server.OpenLink();
        await using CoordinationClient client = CoordinationClient.Create(link.ConnectionString, static o => o.SessionTimeout = TimeSpan.FromMinutes(1));
        await using CoordinationClient other = CoordinationClient.Create(server.ConnectionString);
        await client.ConnectAsync(Stop);

        link.Block();
        Task<Znode> late = client.CreateAsync("/late", cancellationToken: Stop).AsTask();
        Assert.Null(await other.ExistsAsync("/late", Stop));
        Assert.False(late.IsCompleted);
        link.Restore();
        await late.WaitAsync(Hang.Limit, Stop);
        Assert.NotNull(await other.ExistsAsync("/late", Stop));
    }

    [Fact]
    public async Task Link_that_is_told_to_refuse_connections_does_so_until_Restore_is_called()
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new() { TimeProvider = new FakeTimeProvider() }, Stop);
        await using EmbeddedLink link = server.OpenLink();
        IPEndPoint endpoint = IPEndPoint.Parse(link.ConnectionString);
        using RawClient client = await RawClient.ConnectAsync(endpoint);

        await link.RefuseAsync();
        Assert.Null(await client.ReadFrameAsync());
        SocketException rejection = await Assert.ThrowsAnyAsync<SocketException>(() => RawClient.DialAsync(endpoint));
        Assert.Equal(SocketError.ConnectionRefused, rejection.SocketErrorCode);

        link.Restore();
        using RawClient back = await RawClient.ConnectAsync(endpoint);
        Assert.Equal(ErrorCode.Ok, (await back.CreateAsync("/a", [])).Header.Error);
    }

    [Fact]
    public async Task Four_letter_command_passes_through_the_link_unchanged()
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new() { TimeProvider = new FakeTimeProvider() }, Stop);
        await using EmbeddedLink link = server.OpenLink();
        using Socket socket = new(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPEndPoint.Parse(link.ConnectionString), Stop);
        await socket.SendAsync("ruok"u8.ToArray(), Stop);
        using StreamReader response = new(new NetworkStream(socket));

        Assert.Equal("imok", await response.ReadToEndAsync(Stop));
    }

    [Fact]
    public async Task Large_replies_pass_through_the_link_intact()
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new() { TimeProvider = new FakeTimeProvider() }, Stop);
        await using EmbeddedLink link = server.OpenLink();
        await using CoordinationClient client = CoordinationClient.Create(link.ConnectionString);
        byte[] data = new byte[900_000];
        new Random(1).NextBytes(data);
        await client.CreateAsync("/large", data, cancellationToken: Stop);
        Znode?[] read = await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => client.TryGetAsync("/large", Stop).AsTask()));

        Assert.All(read, znode => Assert.Equal(data, znode!.Data.ToArray()));
    }

    [Fact]
    public async Task Cutting_an_ensemble_link_disconnects_the_client_from_all_members()
    {
        LinuxOnly.Require();
        await using EmbeddedEnsemble ensemble = await EmbeddedEnsemble.StartAsync(3, new() { TimeProvider = new FakeTimeProvider() }, Stop);
        await using EmbeddedLink link = ensemble.OpenLink();
        Assert.Equal(3, link.ConnectionString.Split(',').Length);
        await using CoordinationClient client = CoordinationClient.Create(link.ConnectionString);
        await client.CreateAsync("/a", cancellationToken: Stop);

        // Only a second client gets the short session timeout, because the first client's writes could take longer than that timeout.
        await using CoordinationClient impatient = CoordinationClient.Create(
            link.ConnectionString, static o => o.OperationTimeout = TimeSpan.FromMilliseconds(300));
        await impatient.ConnectAsync(Stop);

        await link.RefuseAsync();
        await Assert.ThrowsAsync<ConnectionUnavailableException>(async () => await impatient.ExistsAsync("/b", Stop));
        link.Restore();
        await impatient.ConnectAsync(Stop);

        // Read first: if the client has not noticed the cut yet, a read is retried but a create is not.
        Assert.NotNull(await client.ExistsAsync("/a", Stop));
        await client.CreateAsync("/b", cancellationToken: Stop);
    }

    private static Task<SessionChange> NextAsync(CoordinationClient client, SessionState state) =>
        client.SessionChanges.FirstAsync(change => change.State == state).ToTask(Stop);
}
