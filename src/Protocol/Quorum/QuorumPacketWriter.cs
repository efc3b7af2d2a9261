namespace Coordination.Protocol;

/// <summary>
/// Writes each type of quorum packet with the zxid and data that it requires. The methods do not allocate, and they copy log entries and
/// requests once, directly to the output.
/// </summary>
internal static class QuorumPacketWriter
{
    /// <summary>The zxid value (-1) for packets that do not have one.</summary>
    public static readonly Zxid NoZxid = new(-1);

    /// <summary>Writes the first packet that a learner sends to the leader.</summary>
    /// <param name="writer">The writer to append to.</param>
    /// <param name="isObserver">Whether the learner is an observer in its own configuration.</param>
    /// <param name="acceptedEpoch">The highest epoch that the learner has promised to follow.</param>
    /// <param name="info">The learner's ID and versions.</param>
    public static void WriteLearnerInfo(ref JuteWriter writer, bool isObserver, int acceptedEpoch, in LearnerInfo info)
    {
        Begin(ref writer, isObserver ? QuorumPacketType.ObserverInfo : QuorumPacketType.FollowerInfo, Zxid.Create(acceptedEpoch, 0));
        writer.WriteInt32(info.Size);
        info.Write(ref writer);
        End(ref writer);
    }

    /// <summary>Writes the packet in which the leader proposes an epoch to a learner.</summary>
    /// <param name="writer">The writer to append to.</param>
    /// <param name="epoch">The proposed epoch.</param>
    /// <param name="info">The leader's protocol version.</param>
    public static void WriteLeaderInfo(ref JuteWriter writer, int epoch, LeaderInfo info)
    {
        Begin(ref writer, QuorumPacketType.LeaderInfo, Zxid.Create(epoch, 0));
        writer.WriteInt32(LeaderInfo.Size);
        info.Write(ref writer);
        End(ref writer);
    }

    /// <summary>Writes a learner's response to <see cref="QuorumPacketType.LeaderInfo"/>.</summary>
    /// <param name="writer">The writer to append to.</param>
    /// <param name="last">The learner's last zxid. All transactions up to it must be on disk.</param>
    /// <param name="promise">The learner's current epoch, or <see cref="EpochPromise.MadeBefore"/>.</param>
    public static void WriteAckEpoch(ref JuteWriter writer, Zxid last, EpochPromise promise)
    {
        Begin(ref writer, QuorumPacketType.AckEpoch, last);
        writer.WriteInt32(EpochPromise.Size);
        promise.Write(ref writer);
        End(ref writer);
    }

    /// <summary>
    /// Writes a packet that contains only a zxid: <see cref="QuorumPacketType.Diff"/>, <see cref="QuorumPacketType.Truncate"/>,
    /// <see cref="QuorumPacketType.Snapshot"/>, <see cref="QuorumPacketType.Ack"/>, <see cref="QuorumPacketType.Commit"/>, or a leader's
    /// <see cref="QuorumPacketType.Ping"/>.
    /// </summary>
    /// <param name="writer">The writer to append to.</param>
    /// <param name="type">The packet type.</param>
    /// <param name="zxid">The zxid.</param>
    public static void Write(ref JuteWriter writer, QuorumPacketType type, Zxid zxid)
    {
        Begin(ref writer, type, zxid);
        writer.WriteInt32(-1);
        End(ref writer);
    }

    /// <summary>Writes the packet that tells a learner that the history of the new epoch is complete.</summary>
    /// <param name="writer">The writer to append to.</param>
    /// <param name="epoch">The new epoch.</param>
    /// <param name="configuration">The leader's last seen configuration, formatted by <see cref="QuorumConfiguration.ToString"/>.</param>
    public static void WriteNewLeader(ref JuteWriter writer, int epoch, string configuration)
    {
        Begin(ref writer, QuorumPacketType.NewLeader, Zxid.Create(epoch, 0));
        writer.WriteString(configuration);
        End(ref writer);
    }

    /// <summary>Writes the packet that tells a learner to start serving clients.</summary>
    /// <param name="writer">The writer to append to.</param>
    public static void WriteUpToDate(ref JuteWriter writer) => Write(ref writer, QuorumPacketType.UpToDate, NoZxid);

    /// <summary>Writes the packet that tells a learner that its oldest pending sync is complete.</summary>
    /// <param name="writer">The writer to append to.</param>
    public static void WriteSync(ref JuteWriter writer) => Write(ref writer, QuorumPacketType.Sync, Zxid.Zero);

    /// <summary>
    /// Writes a packet that carries a transaction: <see cref="QuorumPacketType.Proposal"/> or <see cref="QuorumPacketType.Inform"/>.
    /// </summary>
    /// <param name="writer">The writer to append to.</param>
    /// <param name="type">The packet type.</param>
    /// <param name="zxid">The transaction's zxid.</param>
    /// <param name="entry">The transaction, serialized as in the transaction log.</param>
    public static void WriteEntry(ref JuteWriter writer, QuorumPacketType type, Zxid zxid, ReadOnlySpan<byte> entry)
    {
        Begin(ref writer, type, zxid);
        writer.WriteBuffer(entry);
        End(ref writer);
    }

    /// <summary>Writes the packet that tells a follower to commit a configuration change.</summary>
    /// <param name="writer">The writer to append to.</param>
    /// <param name="zxid">The transaction's zxid.</param>
    /// <param name="header">The header that names the leader of the new configuration.</param>
    public static void WriteCommitAndActivate(ref JuteWriter writer, Zxid zxid, ActivationHeader header)
    {
        Begin(ref writer, QuorumPacketType.CommitAndActivate, zxid);
        writer.WriteInt32(ActivationHeader.Size);
        header.Write(ref writer);
        End(ref writer);
    }

    /// <summary>Writes the packet that sends a committed configuration change to an observer.</summary>
    /// <param name="writer">The writer to append to.</param>
    /// <param name="zxid">The transaction's zxid.</param>
    /// <param name="header">The header that names the leader of the new configuration.</param>
    /// <param name="entry">The transaction, serialized as in the transaction log.</param>
    public static void WriteInformAndActivate(ref JuteWriter writer, Zxid zxid, ActivationHeader header, ReadOnlySpan<byte> entry)
    {
        Begin(ref writer, QuorumPacketType.InformAndActivate, zxid);
        writer.WriteInt32(ActivationHeader.Size + entry.Length);
        header.Write(ref writer);
        writer.WriteRaw(entry);
        End(ref writer);
    }

    /// <summary>Writes a learner's response to a ping.</summary>
    /// <param name="writer">The writer to append to.</param>
    /// <param name="zxid">The ping's zxid.</param>
    /// <param name="touches">The sessions that have been active since the previous response.</param>
    public static void WritePingReply(ref JuteWriter writer, Zxid zxid, ReadOnlySpan<SessionTouch> touches)
    {
        Begin(ref writer, QuorumPacketType.Ping, zxid);
        writer.WriteInt32(checked(touches.Length * SessionTouch.Size));
        for (int i = 0; i < touches.Length; i++)
            touches[i].Write(ref writer);
        End(ref writer);
    }

    /// <summary>Writes the packet in which a learner asks the leader whether a client can resume its session.</summary>
    /// <param name="writer">The writer to append to.</param>
    /// <param name="request">The session to validate.</param>
    public static void WriteRevalidate(ref JuteWriter writer, RevalidateRequest request)
    {
        Begin(ref writer, QuorumPacketType.Revalidate, NoZxid);
        writer.WriteInt32(RevalidateRequest.Size);
        request.Write(ref writer);
        End(ref writer);
    }

    /// <summary>Writes the leader's response to a session validation request.</summary>
    /// <param name="writer">The writer to append to.</param>
    /// <param name="response">The session ID and the result.</param>
    public static void WriteRevalidated(ref JuteWriter writer, RevalidateResponse response)
    {
        Begin(ref writer, QuorumPacketType.Revalidate, NoZxid);
        writer.WriteInt32(RevalidateResponse.Size);
        response.Write(ref writer);
        End(ref writer);
    }

    /// <summary>Writes the packet in which a learner forwards a client request to the leader.</summary>
    /// <param name="writer">The writer to append to.</param>
    /// <param name="header">The session, request ID and operation.</param>
    /// <param name="record">The request body as the client sent it, without the request header.</param>
    /// <param name="authInfo">The client's identities, or <see langword="null"/> for a request that the server itself initiates.</param>
    public static void WriteRequest(
        ref JuteWriter writer, in ForwardedRequestHeader header, ReadOnlySpan<byte> record, IReadOnlyList<AuthId>? authInfo)
    {
        Begin(ref writer, QuorumPacketType.Request, NoZxid);
        writer.WriteInt32(ForwardedRequestHeader.Size + record.Length);
        header.Write(ref writer);
        writer.WriteRaw(record);
        QuorumPacket.WriteIds(authInfo, ref writer);
    }

    /// <summary>Writes the packet in which a learner relays another learner's request to the leader, unchanged.</summary>
    /// <param name="writer">The writer to append to.</param>
    /// <param name="request">The data of the received packet.</param>
    /// <param name="authInfo">The serialized identities, from <see cref="QuorumPacketView.AuthInfo"/>.</param>
    public static void WriteRequest(ref JuteWriter writer, ReadOnlySpan<byte> request, ReadOnlySpan<byte> authInfo)
    {
        Begin(ref writer, QuorumPacketType.Request, NoZxid);
        writer.WriteBuffer(request);
        writer.WriteRaw(authInfo);
    }

    private static void Begin(ref JuteWriter writer, QuorumPacketType type, Zxid zxid)
    {
        writer.WriteInt32((int)type);
        writer.WriteInt64(zxid.Value);
    }

    /// <summary>Ends a packet with a null auth info list. Only Request packets carry auth info.</summary>
    private static void End(ref JuteWriter writer) => writer.WriteInt32(-1);
}
