using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Storage;
using Coordination.Simulation.Ensemble;

namespace Coordination.Simulation.Rules;

/// <summary>The rules for members with foreign, damaged or diverged data.</summary>
internal sealed class IntegrityRules(SimulatedCluster cluster)
{
    private Zxid? _identityChosenAt;
    private bool _hasHadForeignDisk;

    /// <summary>Checks that only one committed transaction sets the ensemble identity.</summary>
    public void IdentityChosen(Zxid zxid)
    {
        if (_identityChosenAt is { } earlier)
            throw new ViolationException("I1", $"{zxid} sets the ensemble identity, which {earlier} has already set");
        _identityChosenAt = zxid;
        cluster.Probes.Hit("identity-chosen");
    }

    /// <summary>Checks that a member ignores its files at startup only if they may be damaged, and leaves them unchanged.</summary>
    public void StartedWithoutFiles(SimulatedServer server, string reason)
    {
        DiskCondition condition = server.Condition;
        if (condition is { IsDamaged: false, IsSuspect: false })
            throw new ViolationException("I3", $"server {server.Sid} marked healthy files as unusable: {reason}");

        DataFile[] files = Describe(server, SimulatedServer.DataDirectories);
        if (!condition.IsSetAside)
            (condition.IsSetAside, condition.SetAsideFiles) = (true, files);
        else if (condition.SetAsideFiles.Except(files).ToArray() is [var gone, ..])
            throw new ViolationException("I4", $"server {server.Sid} has changed or removed {gone.Name} before it had a replacement");
        cluster.Probes.Hit("started-without-files");
        server.Shadow.SetAside();
    }

    /// <summary>
    /// Checks a member that has started from its own files. Files that were marked as unusable may be used only if the start completed an
    /// interrupted snapshot installation, or if an operator has accepted data loss.
    /// </summary>
    public void StartedWithFiles(SimulatedServer server, bool hasAcceptedLoss)
    {
        if (server.Condition.IsSetAside && server.Shadow.Installing is null && !hasAcceptedLoss)
            throw new ViolationException("I4", $"server {server.Sid} trusts its files again, although it has received no snapshot");
        if (server.Condition.IsSetAside)
            Replaced(server);
        CheckQuarantine(server);
    }

    /// <summary>Checks that a member has moved its unusable snapshots and logs to quarantine when it replaced them.</summary>
    public void Replaced(SimulatedServer server)
    {
        DiskCondition condition = server.Condition;
        if (condition.IsSetAside)
            cluster.Probes.Hit("member-repaired");
        condition.Quarantined.AddRange(condition.SetAsideFiles);
        condition.SetAsideFiles = [];
        condition.IsDamaged = condition.HasDiverged = condition.IsSuspect = condition.IsSetAside = false;
        CheckQuarantine(server);
    }

    /// <summary>Checks the disk commands and trace events of a loop iteration.</summary>
    public void Submitted(SimulatedServer server, ZabOutbox outbox)
    {
        DiskCondition condition = server.Condition;
        _hasHadForeignDisk |= condition.IsForeign;
        if (condition.IsForeign && (server.IsServing || outbox.Log.Entries.Count > 0 || outbox.Disk.Exists(ChangesHistory)))
            throw new ViolationException("I2", $"{server} has committed data that the ensemble lacks, but still joins");
        foreach (PeerTrace trace in outbox.Trace)
        {
            bool mayDiffer = trace.Kind == PeerTraceKind.Diverged ? condition.HasDiverged : cluster.Plan.Features.Diverges;
            if (trace.Kind is PeerTraceKind.Diverged or PeerTraceKind.DigestsDisagree && !mayDiffer)
                throw new ViolationException("I3", $"{server} reports a healthy tree as diverged: {trace.Detail}");
            if (!_hasHadForeignDisk && IsRejection(trace))
                throw new ViolationException("I3", $"{server} refuses the healthy server {trace.Sid}: {trace.Detail}");
            condition.IsSetAside |= trace.Kind == PeerTraceKind.Diverged;
        }

        condition.IsSuspect |= outbox.Disk.Exists(static command => command.Kind == DiskCommandKind.Suspect);
    }

    // Whether a server has rejected another because of its history. Epoch mismatches are excluded, because a leader that was just deposed
    // and a member of the next epoch can report each other as foreign even though both are healthy.
    private static bool IsRejection(PeerTrace trace) => trace.Kind == PeerTraceKind.LeaderRefused
        || (trace.Kind == PeerTraceKind.ForeignMember && !trace.Detail.Contains("epoch", StringComparison.Ordinal));

    private static bool ChangesHistory(DiskCommand command) => command.Kind is DiskCommandKind.Truncate or DiskCommandKind.InstallSnapshot;

    private static void CheckQuarantine(SimulatedServer server)
    {
        List<DataFile> expected = server.Condition.Quarantined;
        if (expected.Count > 0 && expected.Except(Describe(server, SimulatedServer.QuarantineDirectories)).ToArray() is [var gone, ..])
            throw new ViolationException("I5", $"{gone.Name} of server {server.Sid} is not in the quarantine folder, or was changed");
    }

    private static DataFile[] Describe(SimulatedServer server, IEnumerable<string> directories) =>
    [
        .. from directory in directories
           from entry in server.Disk.List(directory)
           where DataFileName.LooksLikeLog(entry.Name) || DataFileName.LooksLikeSnapshot(entry.Name)
           select new DataFile(entry.Name, ShadowLog.HashOf(server.Disk.Get($"{directory}/{entry.Name}"))),
    ];
}
