using System.Text.Json.Serialization;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Client.Tests;

/// <summary>Tests multi-znode queries, ACLs and session transfer against every kind of server.</summary>
public abstract class QueryContract(CoordinationServerFixture server)
{
    [Fact]
    public async Task Reading_several_znodes_returns_null_for_the_missing_ones()
    {
        string chroot = "/" + Guid.NewGuid().ToString("N");
        await using CoordinationClient client = server.Connect(chroot: chroot);
        await client.CreateAsync("/a", "1"u8.ToArray(), new() { CreateParents = true }, Cancellation);
        await client.CreateAsync("/b", "2"u8.ToArray(), cancellationToken: Cancellation);

        IReadOnlyList<Znode?> read = await client.GetManyAsync(["/b", "/none", "/a", "/b"], Cancellation);

        Assert.Equal(["/b=2", null, "/a=1", "/b=2"], read.Select(static z => z is null ? null : $"{z.Path}={(char)z.Data.Span[0]}"));
        Assert.Equal(await client.TryGetAsync("/a", Cancellation) is { } a ? a.Stat : default, read[2]!.Stat);
        Assert.Empty(await client.GetManyAsync([], Cancellation));
    }

    [Fact]
    public async Task A_read_after_a_pipelined_sync_sees_the_writes_of_its_own_and_of_other_sessions()
    {
        string chroot = "/" + Guid.NewGuid().ToString("N");
        await using CoordinationClient client = server.Connect(chroot: chroot);
        await using CoordinationClient other = server.Connect(chroot: chroot);
        await client.CreateAsync("/own", default, new() { CreateParents = true }, Cancellation);
        await client.CreateAsync("/other", cancellationToken: Cancellation);

        List<Task> inFlight = [];
        List<Task<IReadOnlyList<Znode?>>> reads = [];
        for (int i = 0; i < 10; i++)
        {
            await other.SetAsync("/other", "x", cancellationToken: Cancellation);
            inFlight.Add(client.SyncAsync("/", Cancellation).AsTask());
            inFlight.Add(client.SetAsync("/own", "x", cancellationToken: Cancellation).AsTask());
            inFlight.Add(client.SyncAsync("/", Cancellation).AsTask());
            reads.Add(client.GetManyAsync(["/own", "/other"], Cancellation).AsTask());
        }

        await Task.WhenAll(inFlight);
        Assert.All(await Task.WhenAll(reads), static (read, i) => Assert.All(read, znode => Assert.InRange(znode!.Stat.Version, i + 1, 10)));
    }

    [Fact]
    public async Task The_client_counts_descendants_and_lists_its_sessions_ephemerals()
    {
        string chroot = "/" + Guid.NewGuid().ToString("N");
        await using CoordinationClient client = server.Connect(chroot: chroot);
        await using CoordinationClient other = server.Connect(chroot: chroot);
        CreateOptions ephemeral = new() { Kind = CreateKind.Ephemeral, CreateParents = true };
        await client.CreateAsync("/app/x", default, ephemeral, Cancellation);
        await client.CreateAsync("/app/y", default, ephemeral, Cancellation);
        await client.CreateAsync("/apple/z", default, ephemeral, Cancellation);
        await other.CreateAsync("/app/other", default, ephemeral, Cancellation);
        await client.SyncAsync("/", Cancellation);

        Assert.Equal(3, await client.CountDescendantsAsync("/app", Cancellation));
        Assert.Equal(["/app/x", "/app/y"], (await client.GetEphemeralsAsync("/app", Cancellation)).Select(static p => p.Value));
        Assert.Equal(["/app/x", "/app/y", "/apple/z"], (await client.GetEphemeralsAsync(cancellationToken: Cancellation)).Select(static p => p.Value));
        await Assert.ThrowsAsync<ZnodeNotFoundException>(async () => await client.CountDescendantsAsync("/none", Cancellation));
    }

    [Fact]
    public async Task WhoAmI_returns_the_clients_identities()
    {
        await using CoordinationClient client = server.Connect();
        await client.AuthenticateAsync(CoordinationCredential.Digest("ann", "p"), Cancellation);

        IReadOnlyList<ClientInfo> identities = await client.WhoAmIAsync(Cancellation);

        Assert.Contains(new ClientInfo("digest", "ann"), identities);
        Assert.Contains(identities, static identity => identity is { Scheme: "ip", User: "127.0.0.1" });
    }

    [Fact]
    public async Task A_znode_with_a_time_to_live_is_created_if_the_server_allows_it()
    {
        await using CoordinationClient client = server.Connect();
        ZnodePath path = "/" + Guid.NewGuid().ToString("N");

        CreateOptions options = new() { TimeToLive = TimeSpan.FromHours(1), Kind = CreateKind.PersistentSequential };

        Znode created = await client.CreateAsync(path, "x"u8.ToArray(), options, Cancellation);

        Assert.Equal(path.Value.Length + 10, created.Path.Value.Length);
        Assert.Equal(created.Stat, await client.ExistsAsync(created.Path, Cancellation));
    }

    [Fact]
    public async Task The_ACL_from_ChooseAccess_also_applies_to_created_parents_and_in_transactions()
    {
        string root = Guid.NewGuid().ToString("N");
        var options = new CoordinationOptions { ConnectionString = server.ConnectionString, DefaultAccess = DefaultAccess.CreatorAndReaders };
        options.Credentials.Add(CoordinationCredential.Digest("ann", "p"));
        await using var client = server.ClientFrom(options, new()
        {
            ChooseAccess = path => path.Value.StartsWith($"/{root}/open", StringComparison.Ordinal) ? Acl.Open : null,
        });
        await using CoordinationClient outsider = server.Connect();

        await client.CreateAsync($"/{root}/mine/a", default, new() { CreateParents = true }, Cancellation);
        await client.CreateAsync($"/{root}/open/a", default, new() { CreateParents = true }, Cancellation);
        TransactionOutcome outcome = await client.BeginTransaction()
            .Create($"/{root}/mine/b").Create($"/{root}/open/b").Create($"/{root}/mine/c", default, new() { Acl = Acl.Open })
            .TryCommitAsync(Cancellation);

        Assert.True(outcome.Committed);
        foreach (string path in (string[])["", "/mine", "/mine/a", "/mine/b"])
        {
            await Assert.ThrowsAsync<AccessDeniedException>(async () => await outsider.SetAsync($"/{root}{path}", default, cancellationToken: Cancellation));
            Assert.NotNull(await outsider.TryGetAsync($"/{root}{path}", Cancellation));
        }

        foreach (string path in (string[])["/open", "/open/a", "/open/b", "/mine/c"])
            await outsider.SetAsync($"/{root}{path}", default, cancellationToken: Cancellation);
    }

    [Fact]
    public async Task A_creator_only_ACL_without_credentials_fails_and_names_the_cause()
    {
        await using var client = server.ClientOf(server.ConnectionString, static o => o.DefaultAccess = DefaultAccess.Creator);

        var error = await Assert.ThrowsAsync<CoordinationException>(
            async () => await client.CreateAsync("/" + Guid.NewGuid().ToString("N"), cancellationToken: Cancellation));

        Assert.Equal(ErrorCode.InvalidAcl, error.Code);
        Assert.Contains("requires a client with credentials", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_detached_session_resumes_in_another_client_with_its_ephemerals()
    {
        ZnodePath path = "/" + Guid.NewGuid().ToString("N");
        CoordinationClient old = server.Connect();
        await old.CreateAsync(path, default, new() { Kind = CreateKind.Ephemeral }, Cancellation);
        SessionInfo session = old.Session;

        SessionTicket ticket = (await old.DetachAsync())!;
        await using var next = server.ClientFrom(new() { ConnectionString = server.ConnectionString }, new() { Resume = ticket });
        SessionInfo resumed = await next.ConnectAsync(Cancellation);
        using (next.HoldSession())
            await next.SetAsync(path, default, cancellationToken: Cancellation);

        Assert.True(session.Lost.IsCancellationRequested);
        Assert.Equal(session.Id, resumed.Id);
        Assert.True(resumed.SafeFor > TimeSpan.Zero);
        Assert.Equal(session.Id, (await next.ExistsAsync(path, Cancellation))!.Value.EphemeralOwner);
        await Assert.ThrowsAsync<ObjectDisposedException>(async () => await old.TryGetAsync(path, Cancellation));
    }

    [Fact]
    public async Task DetachAsync_fails_while_HoldSession_is_in_effect()
    {
        ObservedTimeProvider? clock = server.NewClock();
        await using CoordinationClient client = server.Connect(clock: clock);
        SessionInfo session = await client.ConnectAsync(Cancellation);
        using (client.HoldSession())
        {
            Task detaching = client.DetachAsync().AsTask();
            if (clock is not null)
                await clock.AdvanceToTimerAsync(TimeSpan.FromSeconds(2));
            await Assert.ThrowsAsync<InvalidOperationException>(() => detaching);
        }

        Assert.False(session.Lost.IsCancellationRequested);
        Assert.Equal(session.Id, (await client.DetachAsync())!.Id);
    }

    /// <summary>
    /// A lock calls <c>HoldSession</c>, which prevents a detach. When the lock is released, a thread pool callback disposes that handle
    /// only shortly after the lock's znode is deleted.
    /// </summary>
    [Fact]
    public async Task DetachAsync_waits_for_a_HoldSession_handle_that_is_about_to_be_disposed()
    {
        await using CoordinationClient client = server.Connect();
        SessionInfo session = await client.ConnectAsync(Cancellation);
        IDisposable hold = client.HoldSession();

        Task<SessionTicket?> detaching = client.DetachAsync().AsTask();
        hold.Dispose();

        Assert.Equal(session.Id, (await detaching)!.Id);
    }

    [Fact]
    public async Task Detaching_a_client_that_never_connected_returns_null_without_waiting()
    {
        await using CoordinationClient client = server.ClientOf("127.0.0.1:1");
        using var impatient = new CancellationTokenSource();
        ValueTask<Znode> create = client.CreateAsync("/nowhere", default, new() { SurviveLostReply = true }, impatient.Token);
        await impatient.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(async () => await create);

        Assert.Null(await client.DetachAsync().AsTask().WaitAsync(Hang.Limit, Cancellation));
    }

    [Fact]
    public async Task Resuming_a_closed_session_from_its_ticket_starts_a_new_session()
    {
        CoordinationClient old = server.Connect();
        await old.ConnectAsync(Cancellation);
        SessionTicket ticket = old.ExportSession()!;
        await old.DisposeAsync();

        await using var next = server.ClientFrom(new() { ConnectionString = server.ConnectionString }, new() { Resume = ticket });
        SessionInfo session = await next.ConnectAsync(Cancellation);

        Assert.Null(old.ExportSession());
        Assert.NotEqual(ticket.Id, session.Id);
        Assert.False(session.Lost.IsCancellationRequested);
    }

    [Fact]
    public async Task Values_are_written_as_JSON_and_read_with_or_without_compression()
    {
        await using CoordinationClient client = server.Connect();
        ZnodePath path = "/" + Guid.NewGuid().ToString("N");
        Price price = new("tea", 250);

        await client.CreateAsync(path, price, PriceJson.Default.Price, cancellationToken: Cancellation);
        Znode<Price> first = (await client.TryGetAsync(path, PriceJson.Default.Price, Cancellation))!;
        ZnodeStat? stale = await client.TrySetAsync(path, price, PriceJson.Default.Price, expectedVersion: 7, Cancellation);
        await client.SetAsync(path, ZnodeData.Json(price with { Cents = 300 }, PriceJson.Default.Price, gzip: true), first.Stat.Version, Cancellation);
        Znode<Price> second = (await client.TryGetAsync(path, PriceJson.Default.Price, Cancellation))!;

        Assert.Equal(price, first.Value);
        Assert.Null(stale);
        Assert.Equal(300, second.Value!.Cents);
        Assert.Null(await client.TryGetAsync(path / "none", PriceJson.Default.Price, Cancellation));
    }
}

internal sealed record Price(string Name, int Cents);

[JsonSerializable(typeof(Price))]
internal sealed partial class PriceJson : JsonSerializerContext;

public sealed class EmbeddedQueryContract(EmbeddedServerFixture server) : QueryContract(server), IClassFixture<EmbeddedServerFixture>;
