using System.Buffers.Binary;
using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Simulation.Ensemble;

namespace Coordination.Simulation.Rules;

/// <summary>Every proposed entry. Checks that each zxid is proposed once, by one leader, and always has the same content.</summary>
internal sealed class Proposals
{
    // In a transaction header, the type follows the session id, the xid, the zxid and the time.
    private const int TypeOffset = 8 + 4 + 8 + 8;

    private readonly Dictionary<long, (ulong Hash, byte[]? Bytes)> _known = [];

    public Zxid Last { get; private set; }

    /// <summary>Records an entry that was on a disk before the run.</summary>
    public void Preload(Zxid zxid, byte[] bytes) => _known[zxid.Value] = (ShadowLog.HashOf(bytes), bytes);

    /// <summary>Checks an entry that a server submits to its log.</summary>
    public void Logged(SimulatedServer server, Zxid zxid, ulong hash, ReadOnlySpan<byte> bytes)
    {
        if (_known.TryGetValue(zxid.Value, out (ulong Hash, byte[]? Bytes) known))
        {
            if (known.Hash != hash)
                throw new ViolationException("Z7", $"{server} logs an entry at {zxid} that differs from other servers' entry");
            return;
        }

        PeerStatus status = server.Replica!.Status;
        int type = BinaryPrimitives.ReadInt32BigEndian(bytes[TypeOffset..]);

        // Also check LedEpoch, because the leader may have stepped down later in the same iteration.
        bool isPrimary = (status is { State: PeerState.Leading, IsEstablished: true } && status.Epoch == zxid.Epoch) || server.Record.LedEpoch == zxid.Epoch;
        if (!isPrimary && !IsForApache(server, zxid, type))
            throw new ViolationException("Z7", $"{server} logs {zxid}, which no leader has proposed");

        if (isPrimary && zxid.Epoch > server.Record.ProposedEpoch)
        {
            // Primary integrity: a leader delivers all entries of earlier epochs before its first proposal.
            Zxid before = server.Shadow.LastBefore(zxid.Epoch);
            if (server.Replica.LastProcessed < before)
                throw new ViolationException("Z9", $"{server} proposes {zxid} before it has delivered {before}");
            server.Record.ProposedEpoch = zxid.Epoch;
        }

        server.Cluster.Model.Tree.Quotas?.RecordCheck(zxid.Value, server.Record.TreeBefore);
        _known.Add(zxid.Value, (hash, bytes.ToArray()));
        Last = zxid > Last ? zxid : Last;
        var reader = new JuteReader(bytes);
        long session = reader.ReadInt64();
        int xid = reader.ReadInt32();
        if (type == (int)OpCode.Reconfig)
            server.Cluster.Rules.Members.Proposed(zxid, bytes);
        server.Cluster.Rules.Sessions.Proposed(server, zxid, (session, xid), isClose: type == (int)OpCode.CloseSession);
    }

    /// <summary>
    /// Whether an entry is the no-op that a leader may propose before it is established, once its epoch is durable. An Apache learner needs
    /// the no-op, because it truncates its log only if the leader's last zxid is higher than its own.
    /// </summary>
    private static bool IsForApache(SimulatedServer server, Zxid zxid, int type)
    {
        if (type != (int)OpCode.Error || server.Replica!.Status.State != PeerState.Leading || server.Record.CurrentEpoch != zxid.Epoch)
            return false;
        server.Cluster.Probes.Hit("empty-entry-first");
        return true;
    }

    /// <summary>Returns the bytes of a newly committed entry, and stops storing them.</summary>
    public byte[] Take(Zxid zxid)
    {
        (ulong hash, byte[]? bytes) = _known[zxid.Value];
        _known[zxid.Value] = (hash, null);
        return bytes ?? throw new ViolationException("Z7", $"{zxid} is committed twice");
    }
}
