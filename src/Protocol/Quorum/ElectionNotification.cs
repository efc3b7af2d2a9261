namespace Coordination.Protocol;

/// <summary>Specifies the state that a server reports in election notifications (Apache ZooKeeper <c>QuorumPeer.ServerState</c>).</summary>
internal enum PeerState
{
    /// <summary>The server is looking for a leader.</summary>
    Looking = 0,

    /// <summary>The server is a follower.</summary>
    Following = 1,

    /// <summary>The server is the leader.</summary>
    Leading = 2,

    /// <summary>The server is an observer. Its vote is not counted.</summary>
    Observing = 3,
}

/// <summary>
/// A vote sent over an election connection. The connection identifies the sender. Notifications are written in the latest format. Older
/// formats can be read and are recognized by their length, as in Apache ZooKeeper.
/// </summary>
/// <param name="State">The state of the sender. The value is not validated.</param>
/// <param name="Leader">The ID of the proposed leader.</param>
/// <param name="Zxid">The last zxid of the proposed leader.</param>
/// <param name="Round">The sender's election round.</param>
/// <param name="PeerEpoch">The current epoch of the proposed leader.</param>
/// <param name="Version">
/// The format version, which affects how votes are compared. Version 2 includes a configuration; 0 and 1 do not.
/// </param>
/// <param name="Configuration">The sender's configuration as text, or <see langword="null"/> for versions before 2.</param>
internal readonly record struct ElectionNotification(
    PeerState State,
    long Leader,
    Zxid Zxid,
    long Round,
    long PeerEpoch,
    int Version,
    string? Configuration)
{
    /// <summary>The format version that <see cref="Write"/> produces.</summary>
    public const int CurrentVersion = 2;

    /// <summary>
    /// The value that an observer sends in every field of its vote. A server that is not in any configuration also sends it as the leader
    /// ID.
    /// </summary>
    public const long NoVote = long.MinValue;

    private const int LengthWithoutEpoch = 28;
    private const int LengthWithoutVersion = 36;
    private const int LengthWithoutUsedVersion = 40;

    // "HBT1". Marks the heartbeat timeout that follows the configuration.
    private const int HeartbeatMarker = 0x48425431;

    /// <summary>
    /// Gets the sender's heartbeat timeout, in milliseconds, or 0 if the sender has no heartbeat. Only Coordination servers send this
    /// value. They write it after the configuration, where Apache ZooKeeper ignores it.
    /// </summary>
    public int HeartbeatTimeout { get; init; }

    /// <summary>
    /// Gets the text that follows the configuration, or <see langword="null"/> if there is none. Coordination servers use it to identify
    /// their ensemble. Apache ZooKeeper ignores it.
    /// </summary>
    public string? Extension { get; init; }

    /// <summary>Reads a notification.</summary>
    /// <param name="message">The message without its length prefix.</param>
    /// <returns>The notification.</returns>
    /// <exception cref="JuteFormatException">
    /// The message is not a valid notification. Apache ZooKeeper drops such a message and keeps the connection open.
    /// </exception>
    public static ElectionNotification Read(ReadOnlySpan<byte> message)
    {
        var reader = new JuteReader(message);
        var state = (PeerState)reader.ReadInt32();
        long leader = reader.ReadInt64();
        var zxid = new Zxid(reader.ReadInt64());
        long round = reader.ReadInt64();
        if (message.Length == LengthWithoutEpoch)
            return new(state, leader, zxid, round, zxid.Epoch, 0, null);

        long epoch = reader.ReadInt64();

        // ZooKeeper 3.4 sends 40 bytes, and the last four are not always a version. Treat such a message as version 0.
        if (message.Length is LengthWithoutVersion or LengthWithoutUsedVersion)
            return new(state, leader, zxid, round, epoch, 0, null);

        int version = reader.ReadInt32();
        if (version <= 1)
            return new(state, leader, zxid, round, epoch, version, null);

        string configuration = reader.ReadStringNotNull();
        int heartbeatTimeout = 0;
        JuteReader ahead = reader;
        if (ahead.Remaining >= 2 * sizeof(int) && ahead.ReadInt32() == HeartbeatMarker)
        {
            heartbeatTimeout = Math.Max(0, ahead.ReadInt32());
            reader = ahead;
        }

        // Any other trailing bytes are ignored, as in Apache ZooKeeper.
        ahead = reader;
        bool hasExtension = ahead.Remaining > sizeof(int) && ahead.ReadInt32() == ahead.Remaining;
        return new(state, leader, zxid, round, epoch, version, configuration)
        {
            HeartbeatTimeout = heartbeatTimeout,
            Extension = hasExtension ? reader.ReadString() : null,
        };
    }

    /// <summary>Writes the notification in the latest format, without a length prefix.</summary>
    /// <param name="writer">The writer to append to.</param>
    public void Write(ref JuteWriter writer)
    {
        writer.WriteInt32((int)State);
        writer.WriteInt64(Leader);
        writer.WriteInt64(Zxid.Value);
        writer.WriteInt64(Round);
        writer.WriteInt64(PeerEpoch);
        writer.WriteInt32(CurrentVersion);
        writer.WriteString(Configuration ?? "");
        if (HeartbeatTimeout > 0)
        {
            writer.WriteInt32(HeartbeatMarker);
            writer.WriteInt32(HeartbeatTimeout);
        }

        if (Extension is not null)
            writer.WriteString(Extension);
    }
}
