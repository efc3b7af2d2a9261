namespace Coordination.Protocol;

/// <summary>
/// The data of <see cref="QuorumPacketType.FollowerInfo"/> and <see cref="QuorumPacketType.ObserverInfo"/>, which identifies a learner (a
/// follower or an observer).
/// </summary>
/// <param name="ServerId">The learner's server ID.</param>
/// <param name="ProtocolVersion">
/// The learner's protocol version, or <see langword="null"/> for servers older than 3.4, which send only their ID.
/// </param>
/// <param name="ConfigurationVersion">
/// The version of the learner's committed configuration, or <see langword="null"/> for servers older than 3.5.
/// </param>
internal readonly record struct LearnerInfo(long ServerId, int? ProtocolVersion, long? ConfigurationVersion) : IJuteRecord<LearnerInfo>
{
    /// <summary>The protocol version that Apache ZooKeeper servers send (ZAB 1.0).</summary>
    public const int ApacheVersion = 0x10000;

    /// <summary>
    /// The lowest protocol version by which Coordination servers recognize each other. Apache ZooKeeper servers accept
    /// <see cref="ApacheVersion"/> and all later versions.
    /// </summary>
    public const int OwnVersion = 0x10003;

    /// <summary>The protocol version of a server that, as the leader, handles a <see cref="QueueEntry"/> and deletes its parents in time.</summary>
    public const int QueueEntryVersion = 0x10004;

    /// <summary>Gets a value indicating whether the learner is a Coordination server.</summary>
    public bool IsOwn => ProtocolVersion >= OwnVersion;

    /// <summary>Gets the serialized size, in bytes.</summary>
    public int Size => ProtocolVersion is null ? 8 : ConfigurationVersion is null ? 12 : 20;

    /// <summary>Whether a version is that of a Coordination server which is too old to be a peer. It must not pass for Apache ZooKeeper.</summary>
    internal static bool IsRetired(int? version) => version is > ApacheVersion and < OwnVersion;

    /// <inheritdoc/>
    public static LearnerInfo Read(ref JuteReader reader)
    {
        long id = reader.ReadInt64();
        if (reader.Remaining == 0)
            return new(id, null, null);

        int version = reader.ReadInt32();
        return new(id, version, reader.Remaining == 0 ? null : reader.ReadInt64());
    }

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer)
    {
        writer.WriteInt64(ServerId);
        if (ProtocolVersion is not { } version)
            return;

        writer.WriteInt32(version);
        if (ConfigurationVersion is { } configuration)
            writer.WriteInt64(configuration);
    }
}

/// <summary>The data of <see cref="QuorumPacketType.LeaderInfo"/>.</summary>
/// <param name="ProtocolVersion">The leader's protocol version. See <see cref="LearnerInfo"/>.</param>
internal readonly record struct LeaderInfo(int ProtocolVersion) : IJuteRecord<LeaderInfo>
{
    /// <summary>The serialized size, in bytes.</summary>
    public const int Size = 4;

    /// <inheritdoc/>
    public static LeaderInfo Read(ref JuteReader reader) => new(reader.ReadInt32());

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer) => writer.WriteInt32(ProtocolVersion);
}

/// <summary>The data of <see cref="QuorumPacketType.AckEpoch"/>: a promise not to follow an epoch older than the proposed one.</summary>
/// <param name="CurrentEpoch">
/// The epoch of the last leader that the learner synchronized with, or -1 if it has already accepted the proposed epoch.
/// </param>
internal readonly record struct EpochPromise(int CurrentEpoch) : IJuteRecord<EpochPromise>
{
    /// <summary>The serialized size, in bytes.</summary>
    public const int Size = 4;

    /// <summary>
    /// Indicates that the learner had already accepted the proposed epoch. The leader must not count this reply toward its quorum.
    /// </summary>
    public static readonly EpochPromise MadeBefore = new(-1);

    /// <inheritdoc/>
    public static EpochPromise Read(ref JuteReader reader) => new(reader.ReadInt32());

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer) => writer.WriteInt32(CurrentEpoch);
}

/// <summary>
/// The data of <see cref="QuorumPacketType.CommitAndActivate"/>. In <see cref="QuorumPacketType.InformAndActivate"/>, it precedes the
/// transaction.
/// </summary>
/// <param name="DesignatedLeader">The ID of the leader of the new configuration.</param>
internal readonly record struct ActivationHeader(long DesignatedLeader) : IJuteRecord<ActivationHeader>
{
    /// <summary>The serialized size, in bytes.</summary>
    public const int Size = 8;

    /// <inheritdoc/>
    public static ActivationHeader Read(ref JuteReader reader) => new(reader.ReadInt64());

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer) => writer.WriteInt64(DesignatedLeader);
}

/// <summary>
/// The start of the data of <see cref="QuorumPacketType.Request"/>. The request body follows as the client sent it. For
/// <see cref="OpCode.CreateSession"/> the body is only the timeout, and for <see cref="OpCode.CloseSession"/> it is empty.
/// </summary>
/// <param name="SessionId">The client's session ID.</param>
/// <param name="Cxid">The request ID that the client assigned.</param>
/// <param name="Type">The operation.</param>
internal readonly record struct ForwardedRequestHeader(long SessionId, int Cxid, OpCode Type) : IJuteRecord<ForwardedRequestHeader>
{
    /// <summary>The serialized size, in bytes.</summary>
    public const int Size = 16;

    /// <inheritdoc/>
    public static ForwardedRequestHeader Read(ref JuteReader reader) => new(reader.ReadInt64(), reader.ReadInt32(), (OpCode)reader.ReadInt32());

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer)
    {
        writer.WriteInt64(SessionId);
        writer.WriteInt32(Cxid);
        writer.WriteInt32((int)Type);
    }
}
