using System.Net;
using System.Net.Sockets;
using System.Text;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests;

/// <summary>
/// Makes random changes in one session, one at a time, to containers, TTL znodes and ordinary znodes under a quota, and tracks their
/// expected data, stats and ACLs. Only the last, unacknowledged change has an unknown outcome. Also leaves empty containers and expired TTL
/// znodes for the server to delete.
/// </summary>
internal sealed class MixedHistory(string root, int seed)
{
    private const int Places = 40;
    private const long Ttl = 50_000_000;
    private const int ChangesPerCheck = 10;
    private const int ChangesPerLeftover = 7;
    private readonly Random _random = new(seed);
    private readonly Dictionary<string, Expected> _expected = new(StringComparer.Ordinal);
    private readonly HashSet<string> _leftovers = new(StringComparer.Ordinal);
    private Attempt? _unknown;
    private long _lastZxid;

    public int Acknowledged { get; private set; }

    private string Beside => root + "-leftovers";

    /// <summary>Creates the root and a quota that is never reached.</summary>
    public async Task BeginAsync(RawClient client)
    {
        await MustAsync(client, OpCode.Create, new CreateRequest(Beside, [], Acl.Open, CreateMode.Persistent));
        await MustAsync(client, OpCode.Create, new CreateRequest(root, [], Acl.Open, CreateMode.Persistent));
        await MustAsync(client, OpCode.Create, new CreateRequest($"/zookeeper/quota{root}", [], Acl.Open, CreateMode.Persistent));
        string limits = $"/zookeeper/quota{root}/zookeeper_limits";
        await MustAsync(client, OpCode.Create, new CreateRequest(limits, "count=100000,bytes=100000000"u8.ToArray(), Acl.Open, CreateMode.Persistent));
        await MustAsync(client, OpCode.Create, new CreateRequest($"/zookeeper/quota{root}/zookeeper_stats", "count=0,bytes=0"u8.ToArray(), Acl.Open, CreateMode.Persistent));
    }

    /// <summary>Changes random znodes until the connection breaks.</summary>
    public async Task RunAsync(EndPoint server)
    {
        try
        {
            using RawClient client = await RawClient.ConnectAsync(server);
            while (true)
            {
                await ChangeAsync(client, $"{root}/p{_random.Next(Places)}");
                Acknowledged++;
                if (Acknowledged % ChangesPerCheck == 0)
                    await RequireUsageAsync(client, $"after {Acknowledged} changes, seed {seed}");
                if (Acknowledged % ChangesPerLeftover == 0)
                    await LeaveAsync(client, $"{Acknowledged:D8}");
            }
        }
        catch (Exception exception) when (exception is SocketException or IOException)
        {
            // The server was killed.
        }
    }

    /// <summary>Compares every znode with the acknowledged changes, and the quota's usage with the znodes that exist.</summary>
    public async Task VerifyAsync(RawClient client, string where)
    {
        for (int place = 0; place < Places; place++)
        {
            string path = $"{root}/p{place}";
            Expected? found = await ReadAsync(client, path);
            Expected? expected = _expected.GetValueOrDefault(path);
            if (found != expected)
            {
                Assert.True(path == _unknown?.Path, $"{where}: {path} is {found}, was acknowledged as {expected}");
                Expected? other = _unknown!.Outcome(found?.Mzxid ?? 0);
                Assert.True(found == other, $"{where}: {path} is {found}, neither {expected} nor {other}");
                Assert.True(found is null || found.Mzxid == expected?.Mzxid || found.Mzxid > _lastZxid, $"{where}: {path} was changed by {found?.Mzxid:x}, before {_lastZxid:x}");
            }

            Settle(path, found);
        }

        _unknown = null;
        RawReply children = await client.CallAsync(OpCode.GetChildren, new GetChildrenRequest(root, Watch: false));
        Assert.Equal(_expected.Count, children.As<GetChildrenResponse>().Children!.Count);
        await RequireUsageAsync(client, where);
    }

    /// <summary>Waits until the server has deleted all emptied containers and expired znodes.</summary>
    /// <returns>The number of those znodes.</returns>
    public async Task<int> RequireReapedAsync(RawClient client)
    {
        // With a slow disk, the server may always have been killed before an empty container or expiring znode was created.
        await LeaveAsync(client, "last");
        string[] there = [];
        await Eventually.HoldsAsync(
            async () =>
            {
                RawReply children = await client.CallAsync(OpCode.GetChildren, new GetChildrenRequest(Beside, Watch: false));
                there = [.. children.As<GetChildrenResponse>().Children!.OfType<string>().Where(_leftovers.Contains)];
                return there.Length == 0;
            },
            () => $"{there.Length} of {_leftovers.Count} znodes still exist, including {there[0]}, seed {seed}");
        return _leftovers.Count;
    }

    /// <summary>
    /// Creates an empty container and a TTL znode for the server to delete. If the server is killed before the container has had a child,
    /// the container is never deleted.
    /// </summary>
    private async Task LeaveAsync(RawClient client, string name)
    {
        string container = $"{Beside}/c{name}";
        await MustAsync(client, OpCode.CreateContainer, new CreateRequest(container, [], Acl.Open, CreateMode.Container));
        await MustAsync(client, OpCode.Create, new CreateRequest(container + "/child", [], Acl.Open, CreateMode.Persistent));
        await MustAsync(client, OpCode.Delete, new DeleteRequest(container + "/child", -1));
        _leftovers.Add("c" + name);
        await MustAsync(client, OpCode.CreateTtl, new CreateTtlRequest($"{Beside}/t{name}", [], Acl.Open, CreateMode.PersistentWithTtl, 1));
        _leftovers.Add("t" + name);
    }

    /// <summary>Asserts the quota's usage counters. No other client writes under the root, so the expected usage is always known.</summary>
    private async Task RequireUsageAsync(RawClient client, string where)
    {
        RawReply reply = await client.CallAsync(OpCode.GetData, new GetDataRequest($"/zookeeper/quota{root}/zookeeper_stats", Watch: false));
        string usage = Encoding.UTF8.GetString(reply.As<GetDataResponse>().Data!);
        string counted = $"count={_expected.Count + 1},bytes={_expected.Values.Sum(static znode => znode.Data.Length / 2)}";
        Assert.True(usage == counted, $"{where}: the quota shows {usage}, but the actual usage is {counted}");
    }

    private Task ChangeAsync(RawClient client, string path)
    {
        if (!_expected.TryGetValue(path, out Expected? now))
            return CreateAsync(client, path);

        switch (_random.Next(4))
        {
            case 0:
                return TryAsync(client, OpCode.Delete, new DeleteRequest(path, now.Version), new Attempt(path, static _ => null));
            case 1:
                Acl[] acl = [new Acl(Permissions.All, "world", "anyone"), new Acl(Permissions.Read, "ip", $"10.0.0.{_random.Next(9)}")];
                Expected ruled = now with { Aversion = now.Aversion + 1, Acl = Text(acl) };
                return TryAsync(client, OpCode.SetAcl, new SetAclRequest(path, acl, now.Aversion), new Attempt(path, _ => ruled));
            default:
                byte[] data = Data();
                Expected written = now with { Version = now.Version + 1, Data = Convert.ToHexString(data) };
                return TryAsync(client, OpCode.SetData, new SetDataRequest(path, data, now.Version), new Attempt(path, zxid => written with { Mzxid = zxid }));
        }
    }

    private Task CreateAsync(RawClient client, string path)
    {
        byte[] data = Data();

        // Clients cannot read a znode's create mode. It is still checked: the tree digest covers it, and every start verifies the digest.
        Attempt attempt = new(path, zxid => new Expected(zxid, zxid, 0, 0, 0, Convert.ToHexString(data), Text(Acl.Open)));
        return _random.Next(3) switch
        {
            0 => TryAsync(client, OpCode.CreateContainer, new CreateRequest(path, data, Acl.Open, CreateMode.Container), attempt),
            1 => TryAsync(client, OpCode.CreateTtl, new CreateTtlRequest(path, data, Acl.Open, CreateMode.PersistentWithTtl, Ttl), attempt),
            _ => TryAsync(client, OpCode.Create, new CreateRequest(path, data, Acl.Open, CreateMode.Persistent), attempt),
        };
    }

    /// <summary>Sends a change. Its outcome counts as unknown until the response arrives.</summary>
    private async Task TryAsync<TRequest>(RawClient client, OpCode operation, TRequest request, Attempt attempt)
        where TRequest : IJuteRecord<TRequest>
    {
        _unknown = attempt;
        RawReply reply = await MustAsync(client, operation, request);
        _lastZxid = reply.Header.Zxid;
        Settle(attempt.Path, attempt.Outcome(_lastZxid));
        _unknown = null;
    }

    private void Settle(string path, Expected? state)
    {
        if (state is null)
            _expected.Remove(path);
        else
            _expected[path] = state;
    }

    private static async Task<Expected?> ReadAsync(RawClient client, string path)
    {
        RawReply reply = await client.CallAsync(OpCode.GetData, new GetDataRequest(path, Watch: false));
        if (reply.Header.Error == ErrorCode.NoNode)
            return null;

        GetDataResponse read = reply.As<GetDataResponse>();
        RawReply acl = await client.CallAsync(OpCode.GetAcl, new GetAclRequest(path));
        ZnodeStat stat = read.Stat;
        return new Expected(
            stat.Czxid, stat.Mzxid, stat.Version, stat.Aversion, stat.EphemeralOwner, Convert.ToHexString(read.Data ?? []), Text(acl.As<GetAclResponse>().Acl!));
    }

    private byte[] Data()
    {
        byte[] data = new byte[_random.Next(200)];
        _random.NextBytes(data);
        return data;
    }

    private static string Text(IEnumerable<Acl> acl) => string.Join(',', acl.Select(static entry => $"{entry.Scheme}:{entry.Id}:{entry.Permissions}"));

    private static async Task<RawReply> MustAsync<TRequest>(RawClient client, OpCode operation, TRequest request)
        where TRequest : IJuteRecord<TRequest>
    {
        RawReply reply = await client.CallAsync(operation, request);
        Assert.True(reply.Header.Error == ErrorCode.Ok, $"{operation} of {request}: {reply.Header.Error}");
        return reply;
    }

    /// <summary>A pending change. <paramref name="Outcome"/> returns the znode's state after the change, given the change's zxid.</summary>
    private sealed record Attempt(string Path, Func<long, Expected?> Outcome);

    private sealed record Expected(long Czxid, long Mzxid, int Version, int Aversion, long Owner, string Data, string Acl);
}
