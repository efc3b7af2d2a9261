using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>What is known about the last attempt of a write that got no response.</summary>
internal enum ResendVerdict
{
    Unchecked,

    Checking,

    /// <summary>Neither this write nor a later one was applied.</summary>
    NotApplied,

    MayBeApplied,
}

/// <summary>
/// Reads a znode's stat to prove that a write without a response was not applied. The expected version alone does not prevent a second
/// effect, because a re-created znode repeats the versions of the old one.
/// </summary>
/// <param name="barrier">Sent before this read. Once a quorum has processed it, the earlier attempt is visible or can no longer apply.</param>
/// <param name="round">The checks of all interrupted writes, in the order of their calls. The last one gives all verdicts.</param>
internal sealed class ResendCheck(
    IVersionedWrite write, OpCode writeType, QuorumCheckRequest barrier, List<ResendCheck> round, SessionPublisher publisher)
    : PendingRequest(OpCode.Exists, DisconnectRule.OutcomeUnknown)
{
    private readonly IVersionedWrite _write = write;
    private bool _hadNoEffect;
    private bool _neverArrived;

    /// <inheritdoc/>
    public override void WriteBody(ref JuteWriter writer) => new ExistsRequest(_write.ServerPath, Watch: false).Write(ref writer);

    /// <inheritdoc/>
    public override void Complete(in ReplyHeader header, ref JuteReader reader, WatchRegistry watches)
    {
        ZnodeStat stat = header.Error == ErrorCode.Ok ? ExistsResponse.Read(ref reader).Stat : default;
        _hadNoEffect = header.Error == ErrorCode.Ok && ProvesNoEffect(stat);
        _neverArrived = _hadNoEffect && WouldHaveSucceeded(stat);
        if (round[^1] != this)
            return;

        // The server may have rejected a write and applied a later one. A resend would then reverse their order. That is impossible from
        // the first write on that never arrived, because the later ones followed it on the same connection.
        int lastInDoubt = round.FindLastIndex(static check => !check._hadNoEffect);
        bool isRestLost = false;
        foreach ((int index, ResendCheck check) in round.Index())
        {
            isRestLost |= check._neverArrived;
            bool keepsOrder = isRestLost || (index > lastInDoubt && !check._write.MayBeOvertaken);
            check._write.Verdict = check._hadNoEffect && keepsOrder ? ResendVerdict.NotApplied : ResendVerdict.MayBeApplied;
        }
    }

    /// <inheritdoc/>
    public override void Fail(RequestFailure failure, string detail)
    {
        if (round[^1] != this)
            return;

        foreach (ResendCheck check in round)
            check._write.Verdict = ResendVerdict.Unchecked;
    }

    /// <summary>Whether the znode has met the write's conditions ever since the attempt. A stat does not date a change of the ACL.</summary>
    private bool WouldHaveSucceeded(in ZnodeStat stat)
    {
        bool hasKeptVersion = stat.Version == _write.ExpectedVersion && stat.Mzxid <= _write.SeenAtSend.Zxid;
        return writeType switch
        {
            OpCode.SetData => hasKeptVersion && stat.Aversion == 0,
            OpCode.Delete => hasKeptVersion && stat.NumChildren == 0 && stat.Pzxid <= _write.SeenAtSend.Zxid,
            _ => false,
        };
    }

    private bool ProvesNoEffect(in ZnodeStat stat)
    {
        bool isCurrent = barrier.Answered is { IsCompletedSuccessfully: true, Result: QuorumCheckResult.Succeeded };
        bool isSameHistory = _write.SeenAtSend.History == publisher.HistoryResets;
        bool isOlderThanAttempt = stat.Czxid <= _write.SeenAtSend.Zxid;

        // The version is lower if the write depends on an earlier one that was lost too. The subtraction allows for versions that wrap.
        int version = writeType == OpCode.SetAcl ? stat.Aversion : stat.Version;
        bool hasPassedVersion = unchecked(version - _write.ExpectedVersion) > 0;
        return isCurrent && isSameHistory && isOlderThanAttempt && !hasPassedVersion;
    }
}
