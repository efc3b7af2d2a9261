using Coordination.Protocol;
using Coordination.Server.Configuration;
using Coordination.Server.Consensus;
using Coordination.Server.Threading;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Server.Tests.Runtime.Peers;

/// <summary>In-process members with real connections between learners and leader. Votes are delivered in memory.</summary>
internal sealed class TestEnsemble : IAsyncDisposable
{
    private readonly Dictionary<long, int> _ports = [];
    private readonly Dictionary<(long Viewer, long Sid), int> _detours = [];

    public TestEnsemble(int size, Func<long, MemoryStore>? stores = null)
    {
        for (long sid = 1; sid <= size; sid++)
        {
            _ports[sid] = LoopbackPort.Free();
            Members.Add(new TestMember(this, sid, stores?.Invoke(sid) ?? new MemoryStore()));
        }
    }

    /// <summary>Creates one member of an ensemble whose other members run in other processes, with real election connections.</summary>
    public TestEnsemble(QuorumConfiguration configuration, long localId)
    {
        Configuration = configuration;
        Time = TimeProvider.System;
        _ports[localId] = configuration.Find(localId)!.Addresses[0].QuorumPort;
        Members.Add(new TestMember(this, localId, new MemoryStore()));
    }

    /// <summary>The configuration if elections use real connections; otherwise null.</summary>
    public QuorumConfiguration? Configuration { get; }

    public List<TestMember> Members { get; } = [];

    public TestMember this[long sid] => Members[(int)sid - 1];

    public int Tick { get; init; } = 300;

    public int MaxHistoryBytes { get; init; } = 32 << 20;

    public int MaxBacklogBytes { get; init; } = 256 << 20;

    public SyncStrategy Sync { get; init; }

    public TransportKind Transport { get; init; } = TransportDefault.Kind;

    /// <summary>Whether the quorum connections use TLS.</summary>
    public bool UsesTls { get; init; }

    /// <summary>The members' clock. By default it is frozen, so no session expires and no member times out.</summary>
    public TimeProvider Time { get; init; } = new FakeTimeProvider();

    public bool UsesManualTime => Time is FakeTimeProvider;

    public int QuorumPortOf(long sid) => _ports[sid];

    /// <summary>Makes server <paramref name="viewer"/> connect to <paramref name="sid"/> through this port from its next start.</summary>
    public void Redirect(long viewer, long sid, int port) => _detours[(viewer, sid)] = port;

    public ZabOptions OptionsOf(long sid) => new()
    {
        Sid = sid,
        Tick = Tick,
        InitLimit = 40,
        SyncLimit = 10,
        WaitsForSilentPeers = UsesManualTime,
        MaxHistoryBytes = MaxHistoryBytes,
        MaxBacklogBytes = MaxBacklogBytes,
    };

    public QuorumConfiguration ConfigurationOf(long viewer) => Configuration ?? QuorumConfiguration.Parse(string.Join(
        '\n', _ports.Select(port => $"server.{port.Key}=127.0.0.1:{_detours.GetValueOrDefault((viewer, port.Key), port.Value)}:{port.Key}:participant")));

    public void Carry(long from, long to, ElectionNotification notification) => this[to].ReceiveNotification(from, notification);

    public async Task StartAsync()
    {
        foreach (TestMember member in Members)
            await member.StartAsync();
    }

    /// <summary>Waits until all running members serve, and returns the leader.</summary>
    public async Task<TestMember> WaitUntilServingAsync()
    {
        TestMember? leader = null;
        await Eventually.HoldsAsync(
            async () =>
            {
                leader = null;
                foreach (TestMember member in Members.Where(static member => member.IsUp))
                {
                    (bool isServing, bool isLeading) = await member.InspectAsync(
                        static replica => (replica.IsServing, replica.Status is { State: PeerState.Leading, IsEstablished: true }));
                    if (!isServing)
                        return false;
                    if (isLeading)
                        leader = member;
                }

                return leader is not null;
            },
            Hang.Limit,
            Report,
            TestContext.Current.CancellationToken);
        return leader!;
    }

    /// <summary>Waits until all running members have the same tree, at or after the given zxid.</summary>
    public async Task WaitForAgreementAsync(Zxid atLeast = default)
    {
        List<(Zxid Zxid, ulong Digest)> states = [];
        await Eventually.HoldsAsync(
            async () =>
            {
                states.Clear();
                foreach (TestMember member in Members.Where(static member => member.IsUp))
                    states.Add(await member.InspectAsync(static replica => (replica.LastProcessed, replica.State.Tree.Digest)));
                return states.TrueForAll(state => state == states[0]) && states[0].Zxid >= atLeast;
            },
            Hang.Limit,
            () => $"{string.Join(", ", states)}\n{Report()}",
            TestContext.Current.CancellationToken);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (TestMember member in Members)
            await member.DisposeAsync();
    }

    private string Report() => string.Join('\n', Members.Select(static member => $"{member.Sid}:\n{string.Join('\n', member.Log.TakeLast(25))}"));
}
