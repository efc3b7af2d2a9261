using System.Collections.Concurrent;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests.Ensembles;

/// <summary>Locks keep working while the leadership moves between a server that handles queue entries and one that ignores them.</summary>
public sealed class LockLeaderChangeTests
{
    private readonly ConcurrentDictionary<string, int> _holders = new(StringComparer.Ordinal);
    private readonly ConcurrentQueue<OpCode> _requests = new();
    private int _granted;

    [Theory]
    [InlineData(MemberKind.LatestRelease)]
    [InlineData(MemberKind.Apache)]
    public async Task Locks_exclude_each_other_and_use_the_requests_that_each_leader_supports(MemberKind other)
    {
        await using ProcessEnsemble ensemble = await ProcessEnsemble.StartAsync(new() { Kinds = [MemberKind.Current, MemberKind.Current, other] });
        await using var proxy = FaultProxy.Start(ensemble.Members[0].ConnectionString);
        proxy.Filter = Record;
        await using CoordinationClient probe = Connect(proxy.ConnectionString);
        await using CoordinationClient near = Connect(ensemble.Members[0].ConnectionString);
        await using CoordinationClient far = Connect(ensemble.Members[2].ConnectionString);
        await near.CreateAsync("/locks");
        using CancellationTokenSource enough = new();
        Task[] contending = [.. new[] { near, near, near, far, far }.Select(client => Task.Run(() => ContendAsync(client, enough.Token)))];

        foreach (MemberKind kind in (MemberKind[])[other, MemberKind.Current, other, MemberKind.Current])
        {
            await ElectAsync(ensemble, kind);
            int before = Volatile.Read(ref _granted);
            await Eventually.HoldsAsync(() => Volatile.Read(ref _granted) > before + 100 || contending.Any(static task => task.IsFaulted), ensemble.ToString);

            // After this response, the client knows what its server offers.
            await probe.SyncAsync("/");
            _requests.Clear();
            await (await probe.CreateLock($"/locks/{Guid.NewGuid():N}").AcquireAsync()).DisposeAsync();
            Assert.Equal(kind == MemberKind.Apache, _requests.Contains(OpCode.CreateContainer));
            await AssertLateEntryKeepsItsPlaceAsync(ensemble.Members[0]);
        }

        await enough.CancelAsync();
        await Task.WhenAll(contending).WaitAsync(Hang.Limit);
        await near.CreateAsync("/locks/last/q", default, new() { Kind = CreateKind.EphemeralSequential, TemporaryParentsUnder = "/locks" });
        await (await near.CreateLock("/locks/idle").AcquireAsync()).DisposeAsync();
        await Eventually.HoldsAsync(async () => await near.ExistsAsync("/locks/idle") is null, ensemble.ToString);

        // The other server also replays a log that this release has written.
        MemberProcess replaying = ensemble.Members[1];
        await replaying.StopAsync();
        replaying.Kind = other;
        replaying.Start();
        await ensemble.ServesAsync();
        await using CoordinationClient reader = Connect(replaying.ConnectionString);
        await reader.SyncAsync("/");
        Assert.Null(await reader.ExistsAsync("/locks/idle"));
        Assert.Equal(near.Session.Id, (await reader.ExistsAsync("/locks/last/q0000000000"))?.EphemeralOwner);
        foreach (MemberProcess member in ensemble.Members)
            Assert.Matches(@"zk_digest_mismatches_count\t0\b", await member.SendCommandAsync("mntr"));
    }

    private static CoordinationClient Connect(string server) =>
        CoordinationClient.Create(server, static options => (options.SessionTimeout, options.OperationTimeout) = (Hang.Limit, Hang.Limit));

    /// <summary>Sends an entry whatever the member offers, like a client that has not yet heard of the new leader.</summary>
    private static async Task AssertLateEntryKeepsItsPlaceAsync(MemberProcess member)
    {
        string parent = $"/locks/{Guid.NewGuid():N}/a";
        using RawClient client = await RawClient.ConnectAsync(member.Endpoint);
        CreateRequest contender = new(parent + "/q", [], Acl.Open, CreateMode.EphemeralSequential);

        await client.SendAsync(OpCode.Create2, new Entry(contender));
        await client.SendAsync(OpCode.Create2, contender);

        foreach (string sequence in (string[])["0000000000", "0000000001"])
        {
            RawReply reply = (await client.ReadReplyAsync())!;
            Assert.Equal(ErrorCode.Ok, reply.Header.Error);
            Assert.Equal(contender.Path + sequence, new JuteReader(reply.Body).ReadString());
        }

        Assert.Equal(ErrorCode.Ok, (await client.CallAsync(OpCode.CloseSession, default(EmptyRecord))).Header.Error);
    }

    /// <summary>Stops leaders until one of the wanted kind leads. An election prefers the highest id, whereas a transfer may not.</summary>
    private static async Task ElectAsync(ProcessEnsemble ensemble, MemberKind kind)
    {
        for (int attempt = 0; await ensemble.ServesAsync() is var leader && leader.Kind != kind; attempt++)
        {
            Assert.True(attempt < 20, ensemble.ToString());
            await (attempt == 0 ? leader.StopAsync() : leader.KillAsync());
            await ensemble.ServesAsync();
            leader.Start();
        }
    }

    private async Task ContendAsync(CoordinationClient client, CancellationToken enough)
    {
        while (!enough.IsCancellationRequested)
        {
            // The name changes often, so that the callers race for new parents.
            string path = $"/locks/{Volatile.Read(ref _granted) / 4}/a";
            await using IDistributedLockHandle held = await client.CreateLock(path).AcquireAsync(cancellationToken: CancellationToken.None);
            Assert.True(_holders.TryAdd(path, 0), $"{path} has two holders.");
            await Task.Yield();
            _holders.TryRemove(path, out _);
            Interlocked.Increment(ref _granted);
        }
    }

    private FrameVerdict Record(ProxiedFrame frame)
    {
        if (frame is { Direction: FrameDirection.ToServer, Number: > 1 })
            _requests.Enqueue(RawClient.ReadRecord<RequestHeader>(frame.Body.Span).Type);
        return FrameVerdict.Forward;
    }

    private readonly record struct Entry(CreateRequest Create) : IJuteRecord<Entry>
    {
        public static Entry Read(ref JuteReader reader) => throw new NotSupportedException();

        public void Write(ref JuteWriter writer)
        {
            Create.Write(ref writer);
            new Protocol.QueueEntry(Parents: 2, Temporary: 2, Lists: false).Write(ref writer);
        }
    }
}
