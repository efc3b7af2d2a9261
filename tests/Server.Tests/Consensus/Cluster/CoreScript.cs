using System.Globalization;
using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Consensus.Integrity;

namespace Coordination.Server.Tests.Consensus.Cluster;

/// <summary>
/// Drives one server's Zab state machine (the "core") with packets written as text, such as <c>AckEpoch 0x10000001d FFFFFFFF</c> (type,
/// zxid, hexadecimal data). Disk commands complete in the event loop iteration that issues them, unless <see cref="HoldsDisk"/> is set.
/// </summary>
internal sealed class CoreScript : IPeerEvents
{
    private readonly ZabOutbox _outbox = new();
    private readonly List<DiskCommand> _held = [];
    private long _links;

    public CoreScript(
        long sid, int voters = 2, int observers = 0, Zxid last = default, int accepted = 0, int current = 0,
        Func<ZabOptions, ZabOptions>? options = null, Func<ZabStart, ZabStart>? starts = null)
    {
        var configured = new ZabOptions { Sid = sid, Tick = 1000, InitLimit = 10, SyncLimit = 5 };
        var start = new ZabStart(last, accepted, current, new SimulatedEnsemble(voters, observers).Configuration);
        Core = new ZabPeer(options?.Invoke(configured) ?? configured, starts?.Invoke(start) ?? start, _outbox, this);
        RunIteration(static _ => { });
    }

    public ZabPeer Core { get; }

    public long Now { get; set; } = 10_000;

    /// <summary>Whether disk operations stay pending until <see cref="Release"/> is called.</summary>
    public bool HoldsDisk { get; set; }

    /// <summary>The events reported to the replica, as text.</summary>
    public List<string> Reported { get; } = [];

    public List<TransferCommand> Transfers { get; } = [];

    public List<DiskCommand> DiskCommandExecutor { get; } = [];

    public List<PeerTrace> Notes { get; } = [];

    public List<Entry> Delivered { get; } = [];

    public List<NetworkCommand> Network { get; } = [];

    /// <summary>The IDs of the servers that packets were sent to, in sending order.</summary>
    public List<long> SentTo { get; } = [];

    /// <summary>The configuration that each reconfiguration entry proposes.</summary>
    public Dictionary<Zxid, string> Configurations { get; } = [];

    public bool IsConnecting => Network.Exists(static command => command.Kind != NetworkCommandKind.Notify);

    public static string Data(Zxid zxid) => Convert.ToHexString(new Entry(zxid, 0).ToBytes());

    public static string Packet(string type, Zxid zxid) => $"{type} {zxid} {Data(zxid)}";

    public void RunIteration(Action<ZabPeer> inputs)
    {
        Core.BeginIteration(Now);
        inputs(Core);
        Core.CompleteIteration();
        while (Core.TryDeliver(out _, out ReadOnlySpan<byte> entry))
            Delivered.Add(Entry.Read(entry));
        Transfers.AddRange(_outbox.Transfers);
        Network.AddRange(_outbox.Network);
        Notes.AddRange(_outbox.Trace);
        DiskCommandExecutor.AddRange(_outbox.Disk);
        SentTo.AddRange(_outbox.Dirty.Select(static link => link.Sid));
        _held.AddRange(_outbox.Disk.Where(static command => command.IsAnswered));
        _outbox.Clear();
        if (!HoldsDisk)
            Release();
    }

    /// <summary>Completes all pending disk commands and log writes.</summary>
    public void Release()
    {
        while (_held.Count > 0 || Core.History.Persisted != Core.History.Last)
        {
            DiskCommand[] commands = [.. _held];
            _held.Clear();
            bool held = HoldsDisk;
            HoldsDisk = true;
            foreach (DiskCommand command in commands)
            {
                RunIteration(core => core.Persisted(core.History.Last));
                RunIteration(core => Complete(core, command));
            }

            RunIteration(core => core.Persisted(core.History.Last));
            HoldsDisk = held;
        }
    }

    /// <summary>Reports the pending truncation as failed.</summary>
    public void FailTruncation()
    {
        Assert.Equal(1, _held.RemoveAll(static command => command.Kind == DiskCommandKind.Truncate));
        RunIteration(static core => core.TruncationFailed());
    }

    public void Advance(long milliseconds)
    {
        for (long end = Now + milliseconds; Now < end;)
        {
            Now = Math.Min(end, Math.Max(Now + 1, Core.NextTickAt));
            RunIteration(static core => core.Tick());
        }
    }

    /// <summary>Delivers another voter's vote for the current round.</summary>
    public void Vote(long from, long leader, Zxid zxid = default, int epoch = 0) => RunIteration(core => core.Receive(
        from, new ElectionNotification(PeerState.Looking, leader, zxid, core.Election.Round, epoch, ElectionNotification.CurrentVersion, "version=0")));

    public ScriptLink AcceptLearner(bool isCoordination, long sid, int accepted, bool isObserver = false, bool isForObservers = false) =>
        AcceptLearner(isCoordination ? LearnerInfo.OwnVersion : LearnerInfo.ApacheVersion, sid, accepted, isObserver, isForObservers);

    public ScriptLink AcceptLearner(int version, long sid, int accepted, bool isObserver = false, bool isForObservers = false)
    {
        ScriptLink link = new(this, new PeerLink(++_links, isIncoming: true, isForObservers));
        RunIteration(core => core.LearnerArrived(link.Link));
        string type = isObserver ? "ObserverInfo" : "FollowerInfo";
        link.Receive($"{type} {Zxid.Create(accepted, 0)} {sid:X16}{version:X8}0000000000000000");
        return link;
    }

    public ScriptLink ConnectToLeader()
    {
        ScriptLink link = new(this, new PeerLink(++_links, isIncoming: false));
        RunIteration(core => core.LeaderReached(link.Link));
        return link;
    }

    public Zxid Propose()
    {
        Zxid zxid = default;
        RunIteration(core =>
        {
            zxid = core.LastProposed.Next;
            byte[] bytes = new Entry(zxid, 0).ToBytes();
            core.Outbox.Log.Add(zxid, bytes);
            core.Propose(zxid, bytes);
        });
        return zxid;
    }

    void IPeerEvents.StatusChanged(in PeerStatus status) =>
        Reported.Add($"{status.State} {(status.IsEstablished ? $"established in {status.Epoch}" : "begins")}");

    void IPeerEvents.Requested(PeerLink learner, in QuorumPacketView packet)
    {
        Reported.Add($"request {Convert.ToHexString(packet.Data)}");
        if (Core.Status.State == PeerState.Following)
            Core.RequireMaster().PassOn(learner, packet.Zxid, packet.Data, packet.AuthInfo);
    }

    void IPeerEvents.Touched(PeerLink learner, ReadOnlySpan<byte> touches) => Reported.Add($"touches {Convert.ToHexString(touches)}");

    void IPeerEvents.RevalidationAsked(PeerLink learner, RevalidateRequest request)
    {
        Reported.Add($"revalidate {request.SessionId:x}");
        if (Core.Status.State == PeerState.Following)
            Core.RequireMaster().PassOn(learner, request);
    }

    void IPeerEvents.LearnerLost(PeerLink learner) => Reported.Add($"lost {learner.Sid}");

    void IPeerEvents.SyncConfirmed() => Reported.Add("sync confirmed");

    void IPeerEvents.SyncAnswered() => Reported.Add("sync answered");

    void IPeerEvents.Revalidated(RevalidateResponse response) => Reported.Add($"revalidated {response.SessionId:x} {response.IsValid}");

    ReadOnlySpan<SessionTouch> IPeerEvents.TakeTouches() => [];

    void IPeerEvents.WriteEmptyEntry(Zxid zxid, FrameBuffer output)
    {
        byte[] bytes = new Entry(zxid, 0).ToBytes();
        bytes.CopyTo(output.GetSpan(bytes.Length));
        output.Advance(bytes.Length);
    }

    QuorumConfiguration? IPeerEvents.FindConfiguration(ReadOnlySpan<byte> entry)
    {
        Zxid zxid = Entry.Read(entry).Zxid;
        return Configurations.TryGetValue(zxid, out string? text) ? QuorumConfiguration.Parse(text).WithVersion(zxid.Value) : null;
    }

    void IPeerEvents.ConfigurationActivated(QuorumConfiguration configuration) =>
        Reported.Add(string.Create(CultureInfo.InvariantCulture, $"configuration {configuration.Version:x}"));

    private static void Complete(ZabPeer core, DiskCommand command)
    {
        switch (command.Kind)
        {
            case DiskCommandKind.SaveEpochs:
                core.EpochsSaved(command.AcceptedEpoch, command.CurrentEpoch);
                break;
            case DiskCommandKind.Truncate:
                core.Truncated(command.Zxid);
                break;
            default:
                core.SnapshotInstalled(command.Zxid);
                break;
        }
    }
}

/// <summary>The remote end of a <see cref="CoreScript"/> link.</summary>
internal sealed class ScriptLink(CoreScript script, PeerLink link)
{
    public PeerLink Link { get; } = link;

    public bool IsClosed => Link.Close != LinkCloseReason.None;

    /// <summary>Delivers each packet to the state machine in a separate event loop iteration.</summary>
    public void Receive(params string[] packets)
    {
        foreach (string packet in packets)
            ReceiveTogether(packet);
    }

    /// <summary>Delivers all packets to the state machine in one event loop iteration.</summary>
    public void ReceiveTogether(params string[] packets) => script.RunIteration(core =>
    {
        foreach (string packet in packets)
            core.Receive(Link, Wire.Parse(Encode(packet)));
    });

    private static byte[] Encode(string packet)
    {
        string[] parts = packet.Split(' ');
        using var bytes = new FrameBuffer();
        var writer = new JuteWriter(bytes);
        new QuorumPacket(
            Enum.Parse<QuorumPacketType>(parts[0]),
            new Zxid(parts[1] == "-1" ? -1 : Convert.ToInt64(parts[1][2..], 16)),
            parts.Length > 2 ? Convert.FromHexString(parts[2]) : null,
            null).Write(ref writer);
        writer.Flush();
        return bytes.WrittenSpan.ToArray();
    }

    /// <summary>Returns the packets that the server under test has sent on this link since the last call.</summary>
    public string[] TakeSent() => [.. Wire.Split(Link.Output).Select(static packet => Describe(Wire.Parse(packet)))];

    /// <summary>Like <see cref="TakeSent"/>, but without the leader's packets for comparing histories and trees, which ZAB does not have.</summary>
    public string[] TakeZab() =>
        Array.FindAll(TakeSent(), static packet => Enum.Parse<QuorumPacketType>(packet.Split(' ')[0]) is not (IntegrityPackets.History or IntegrityPackets.AskDigest));

    private static string Describe(in QuorumPacketView packet)
    {
        string zxid = packet.Zxid.Value == -1 ? "-1" : packet.Zxid.ToString();
        string data = packet.Type == QuorumPacketType.NewLeader ? " config" : packet.HasData ? $" {Convert.ToHexString(packet.Data)}" : "";
        return $"{packet.Type} {zxid}{data}".TrimEnd();
    }
}
