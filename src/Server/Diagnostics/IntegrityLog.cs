using Coordination.Server.Consensus;
using Microsoft.Extensions.Logging;

namespace Coordination.Server.Diagnostics;

/// <summary>Log messages about members with damaged or diverged data, or another ensemble's data: events 711, 740 to 759 and 931.</summary>
internal sealed partial class IntegrityLog(ILogger logger)
{
    /// <summary>Logs a consensus trace event if it is about data integrity, and returns whether it did.</summary>
    public bool TryTrace(in PeerTrace trace)
    {
        switch (trace.Kind)
        {
            case PeerTraceKind.ForeignMember:
                LogForeignMember(logger, trace.Sid, trace.Detail);
                return true;
            case PeerTraceKind.LeaderRefused:
                LogLeaderRefused(logger, trace.Sid, trace.Detail);
                return true;
            case PeerTraceKind.LearnerRefused:
                LogLearnerRefused(logger, trace.Sid, trace.Detail);
                return true;
            case PeerTraceKind.Diverged:
                NeedsRepair(trace.Detail);
                return true;
            case PeerTraceKind.AwaitsRestoredMember:
                LogAwaitsRestoredMember(logger);
                return true;
            case PeerTraceKind.ExcludedAsForeign:
                LogExcludedAsForeign(logger);
                return true;
            case PeerTraceKind.QuarantineFull:
                LogQuarantineFull(logger);
                return true;
            case PeerTraceKind.DigestsDisagree:
                LogDigestsDisagree(logger, trace.Detail);
                return true;
            case PeerTraceKind.HistoryElsewhere:
                LogHistoryElsewhere(logger, trace.Sid);
                return true;
            case PeerTraceKind.AwaitsHistories:
                LogAwaitsHistories(logger, trace.Detail);
                return true;
            case PeerTraceKind.VotersDiffer:
                LogVotersDiffer(logger, trace.Sid, trace.Detail);
                return true;
            case PeerTraceKind.OtherEnsembleServes:
                LogOtherEnsembleServes(logger, trace.Sid);
                return true;
            default:
                return false;
        }
    }

    public void NeedsRepair(string reason) => LogNeedsRepair(logger, reason);

    public void Repaired(string folder) => LogRepaired(logger, folder);

    public void LossAccepted(long sid, string detail) => LogCommittedLost(logger, sid, detail);

    [LoggerMessage(711, LogLevel.Error, "Acknowledged writes may be lost, because an operator has accepted their loss on server {Sid}: {Detail}")]
    private static partial void LogCommittedLost(ILogger logger, long sid, string detail);

    [LoggerMessage(759, LogLevel.Warning,
        "This member's data is a copy of a restore. It does not vote until it hears the member that was restored first, before that member "
        + "has led, or until it has synchronized with a leader. Start the other members. See 'Joined members' in docs/server/backup.md")]
    private static partial void LogAwaitsRestoredMember(ILogger logger);

    [LoggerMessage(740, LogLevel.Error,
        "Server {Sid} and this member have data of different ensembles: {Detail}. They refuse each other and keep their data. Delete "
        + "nothing: if emptied members have elected a leader, the member that stays out has the only copy of the earlier data. If it has "
        + "the wrong volume, mount the right one. See 'Foreign data' in docs/server/repair.md")]
    private static partial void LogForeignMember(ILogger logger, long sid, string detail);

    [LoggerMessage(931, LogLevel.Error,
        "This member does not stand for election, because it was kept out for having another ensemble's data. If it has the wrong volume, "
        + "mount the right one. If you need its data, see 'Foreign data' in docs/server/repair.md")]
    private static partial void LogExcludedAsForeign(ILogger logger);

    [LoggerMessage(741, LogLevel.Error,
        "Refused to follow server {Sid}: {Detail}. This member keeps its files, which may be the only copy of acknowledged writes, and "
        + "stays out. Either rebuild the other members from this one, or create the file 'accept-data-loss' in its dataDir and restart "
        + "it. See 'The leader lacks committed writes' in docs/server/repair.md")]
    private static partial void LogLeaderRefused(ILogger logger, long sid, string detail);

    [LoggerMessage(742, LogLevel.Error,
        "Server {Sid} does not take part in the ensemble: {Detail}. The ensemble tolerates one failure less until it is back. That "
        + "server's log names the next step")]
    private static partial void LogLearnerRefused(ILogger logger, long sid, string detail);

    [LoggerMessage(743, LogLevel.Error,
        "This member's data cannot be used: {Reason}. The member does not vote or serve until it has copied the leader's data. Leave its "
        + "files in place. If the undamaged members are not a quorum, see 'Too many members are damaged' in docs/server/repair.md")]
    private static partial void LogNeedsRepair(ILogger logger, string reason);

    [LoggerMessage(744, LogLevel.Warning,
        "This member has copied the leader's data and takes part again. Its earlier files are in '{Folder}'. Delete that "
        + "folder once you are sure that no write is missing. If the files were damaged, check the disk")]
    private static partial void LogRepaired(ILogger logger, string folder);

    [LoggerMessage(745, LogLevel.Error,
        "This member stays out: it must move its files to the folder 'quarantine' in dataDir, which is full. Move the folders in it "
        + "elsewhere, or raise coordination.quarantineLimit, and restart the member")]
    private static partial void LogQuarantineFull(ILogger logger);

    [LoggerMessage(746, LogLevel.Error,
        "The members' trees differ, and no quorum agrees on one digest: {Detail}. Clients can read different data from different "
        + "members. No member discards anything. Start any member that is down and still has its data. A copy of another member's "
        + "tree decides nothing. See 'The trees differ' in docs/server/repair.md")]
    private static partial void LogDigestsDisagree(ILogger logger, string detail);

    [LoggerMessage(747, LogLevel.Warning,
        "This member has no data, and does not found a new ensemble because server {Sid} has history, which may be the only copy. That "
        + "server's log says why it does not lead. See 'Empty members wait' in docs/server/repair.md")]
    private static partial void LogHistoryElsewhere(ILogger logger, long sid);

    [LoggerMessage(748, LogLevel.Warning,
        "This member has no data, and does not vote until it knows the history of {Servers}. The only copy of acknowledged writes may be "
        + "there. Start or repair every voter. To go on and lose such writes, create the empty file 'initialize' in this member's dataDir "
        + "and restart it. See 'Replace a member that lost its data' in docs/server/ensembles.md")]
    private static partial void LogAwaitsHistories(ILogger logger, string servers);

    [LoggerMessage(755, LogLevel.Warning,
        "Ignoring the votes of server {Sid}: {Detail}. Neither has stored a member list yet. Give all members the same server.N lines. If "
        + "the ensemble has data, use the lines that it last ran with")]
    private static partial void LogVotersDiffer(ILogger logger, long sid, string detail);

    [LoggerMessage(756, LogLevel.Error,
        "This member stays out until it is restarted, because its voter {Sid} serves another ensemble, and clients must not reach both. "
        + "Decide which data to keep. See 'Foreign data' in docs/server/repair.md")]
    private static partial void LogOtherEnsembleServes(ILogger logger, long sid);
}
