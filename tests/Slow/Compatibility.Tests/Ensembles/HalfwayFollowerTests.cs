using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests.Ensembles;

/// <summary>
/// An Apache 3.8.0 follower adopts a new leader's epoch before it has the leader's history. If the leader dies at that moment, the follower
/// wins the next election with its short history, and acknowledged writes are truncated (ZOOKEEPER-4643, 4646).
/// </summary>
public sealed class HalfwayFollowerTests
{
    private const int Missed = 20;
    private const string Acknowledged = "/acknowledged";

    /// <summary>The kinds of initial leader. The writes are lost with both an Apache leader and a Coordination leader.</summary>
    public static TheoryData<MemberKind> Leaders =>
        TestScale.Of(quick: 1, middle: 1, full: 2) == 1 ? [MemberKind.Apache] : [MemberKind.Apache, MemberKind.Current];

    /// <summary>
    /// Confirms a statement about Apache in <c>docs/reference/compatibility.md</c>. If a later release fails this test, update that page.
    /// </summary>
    [Theory]
    [MemberData(nameof(Leaders))]
    public async Task Apache_followers_lose_acknowledged_writes_if_the_leader_dies_during_synchronization(MemberKind leading)
    {
        await using ProcessEnsemble ensemble = await StartAsync(MemberKind.Apache, leading);
        (MemberProcess behind, MemberProcess other, MemberProcess leader) = (ensemble.Members[0], ensemble.Members[1], ensemble.Members[2]);
        await other.KillAsync();
        await using FaultProxy proxy = await LeadHalfwayAsync(ensemble, behind, leader);

        other.Start();
        Assert.Equal(behind, await ensemble.ServesAsync(Cancellation));
        Assert.Equal(0, await CountAsync(other));
    }

    /// <summary>
    /// The Coordination follower never restarts, so it knows the last committed zxid and does not vote for a shorter history.
    /// </summary>
    [Fact]
    public async Task A_Coordination_follower_keeps_acknowledged_writes_if_the_leader_dies_during_synchronization()
    {
        await using ProcessEnsemble ensemble = await StartAsync(MemberKind.Current, MemberKind.Apache);
        (MemberProcess behind, MemberProcess other, MemberProcess leader) = (ensemble.Members[0], ensemble.Members[1], ensemble.Members[2]);
        other.Pause();
        await using FaultProxy proxy = await LeadHalfwayAsync(ensemble, behind, leader);

        other.Resume();
        await Eventually.HoldsAsync(() => other.ToString().Contains("VoteRefused", StringComparison.Ordinal), other.ToString);
        leader.Start();
        await ensemble.ServesAsync(Cancellation);
        foreach (MemberProcess member in ensemble.Members)
            Assert.Equal(Missed, await CountAsync(member));
    }

    /// <summary>Starts three servers, kills the first, and commits writes on the other two so that the first server lags.</summary>
    private static async Task<ProcessEnsemble> StartAsync(MemberKind second, MemberKind leading)
    {
        Peers.Require(Peer.Apache);

        // A Coordination member waits for a restarting member only until initLimit, and a restart can be slow on a busy machine.
        ProcessEnsembleOptions options = new()
        {
            Kinds = [MemberKind.Apache, second, leading],
            Configuration = new Dictionary<string, string> { ["initLimit"] = "120" },
        };
        ProcessEnsemble ensemble = await ProcessEnsemble.StartAsync(options, Cancellation);
        using (RawClient client = await EnsembleInspector.ConnectAsync(ensemble.Members[0]))
            await EnsembleInspector.CreateAsync(client, "/earlier");
        await ensemble.Members[0].KillAsync();
        await ensemble.ServesAsync(Cancellation);
        using (RawClient client = await EnsembleInspector.ConnectAsync(ensemble.Members[1]))
            await EnsembleInspector.CreateManyAsync(client, Acknowledged, Missed);
        return ensemble;
    }

    /// <summary>
    /// Restarts the leader and the lagging follower, and kills the leader once that follower has acknowledged the history.
    /// </summary>
    /// <returns>The proxy through which the follower connects to the leader from now on.</returns>
    private static async Task<FaultProxy> LeadHalfwayAsync(ProcessEnsemble ensemble, MemberProcess behind, MemberProcess leader)
    {
        await leader.KillAsync();
        string line = ensemble.Lines[(int)leader.Id - 1];
        string[] parts = line.Split(':');
        TaskCompletionSource withheld = new(TaskCreationOptions.RunContinuationsAsynchronously);
        FaultProxy proxy = FaultProxy.Start(
            token => ConnectToLeaderAsync(int.Parse(parts[1], CultureInfo.InvariantCulture), token),
            () => LinkProxy.Forward(withheld.Task.IsCompleted ? null : (direction, bytes) => WithholdAck(direction, bytes, withheld)));
        string original = await File.ReadAllTextAsync(behind.ConfigurationFile, Cancellation);
        string detour = original.Replace(line, $"{parts[0]}:{proxy.Port}:{parts[2]}", StringComparison.Ordinal);
        await File.WriteAllTextAsync(behind.ConfigurationFile, detour, Cancellation);
        leader.Start();
        behind.Start();
        await Eventually.HoldsAsync(() => withheld.Task.IsCompleted, ensemble.ToString);
        await leader.KillAsync();
        return proxy;
    }

    /// <summary>
    /// Connects the proxy to the leader, and retries because the leader may not be listening yet. If the proxy gave up, it would close the
    /// follower's connection. The follower would then start another election, which the leader ignores until initLimit has passed.
    /// </summary>
    private static async Task<Socket> ConnectToLeaderAsync(int port, CancellationToken token)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                return await FaultProxy.ConnectAsync(new IPEndPoint(IPAddress.Loopback, port), token);
            }
            catch (SocketException) when (attempt < 50)
            {
                await Task.Delay(100, token);
            }
        }
    }

    /// <summary>
    /// Drops the follower's acknowledgement of the leader's history and all its later packets, so the leader never starts serving. The
    /// packets need not be reassembled from the TCP stream, because a follower sends each of its first packets in one socket write.
    /// </summary>
    private static Memory<byte> WithholdAck(FrameDirection direction, Memory<byte> bytes, TaskCompletionSource withheld)
    {
        if (direction == FrameDirection.ToClient)
            return bytes;
        if (withheld.Task.IsCompleted)
            return default;

        int passed = 0;
        while (passed < bytes.Length && QuorumPacketReader.TryRead(bytes.Span[passed..], bytes.Length, out QuorumPacketView packet))
        {
            if (packet.Type == QuorumPacketType.Ack && packet.Zxid.Counter == 0)
            {
                withheld.TrySetResult();
                return bytes[..passed];
            }

            passed += packet.Length;
        }

        return bytes;
    }

    private static async Task<int> CountAsync(MemberProcess member)
    {
        using RawClient client = await EnsembleInspector.ConnectAsync(member);
        await EnsembleInspector.SyncAsync(client);
        return (await EnsembleInspector.ChildrenAsync(client, Acknowledged)).Length;
    }
}
