using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>What is known about the last attempt of a write that got no response.</summary>
internal enum ResendVerdict
{
    Unchecked,

    Checking,

    NotApplied,

    MayBeApplied,
}

/// <summary>
/// Reads a znode's stat to prove that a write without a response was not applied. The expected version alone does not prevent a second
/// effect, because a re-created znode repeats the versions of the old one.
/// </summary>
/// <param name="barrier">Sent before this read. Once a quorum has processed it, the earlier attempt is visible or can no longer apply.</param>
internal sealed class ResendCheck(IVersionedWrite write, OpCode writeType, QuorumCheckRequest barrier, SessionPublisher publisher)
    : PendingRequest(OpCode.Exists, DisconnectRule.OutcomeUnknown)
{
    /// <inheritdoc/>
    public override void WriteBody(ref JuteWriter writer) => new ExistsRequest(write.ServerPath, Watch: false).Write(ref writer);

    /// <inheritdoc/>
    public override void Complete(in ReplyHeader header, ref JuteReader reader, WatchRegistry watches) =>
        write.Verdict = header.Error == ErrorCode.Ok && ProvesNoEffect(ExistsResponse.Read(ref reader).Stat)
            ? ResendVerdict.NotApplied
            : ResendVerdict.MayBeApplied;

    /// <inheritdoc/>
    public override void Fail(RequestFailure failure, string detail) => write.Verdict = ResendVerdict.Unchecked;

    private bool ProvesNoEffect(in ZnodeStat stat)
    {
        bool isCurrent = barrier.Answered is { IsCompletedSuccessfully: true, Result: QuorumCheckResult.Succeeded };
        bool isSameHistory = write.SeenAtSend.History == publisher.HistoryResets;
        bool isOlderThanAttempt = stat.Czxid <= write.SeenAtSend.Zxid;

        // The version is lower if the write depends on an earlier one that was lost too. The subtraction allows for versions that wrap.
        int version = writeType == OpCode.SetAcl ? stat.Aversion : stat.Version;
        bool hasPassedVersion = unchecked(version - write.ExpectedVersion) > 0;
        return isCurrent && isSameHistory && isOlderThanAttempt && !hasPassedVersion;
    }
}
