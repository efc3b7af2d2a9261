using Coordination.Protocol;

namespace Coordination.Server.Consensus.Election;

/// <summary>The settings of the election. Times are in milliseconds.</summary>
internal sealed record ElectionOptions
{
    public required long MyId { get; init; }

    /// <summary>Whether to adopt a newer configuration from a notification. False if reconfiguration is off (ZOOKEEPER-2819).</summary>
    public bool AdoptsConfigurations { get; init; }

    /// <summary>A received configuration is ignored if its epoch exceeds this server's known epochs by more than this.</summary>
    public int MaxEpochJump { get; init; } = 1 << 20;

    /// <summary>Whether a server with no epoch yet ignores <see cref="MaxEpochJump"/>, so that it can join a restored ensemble.</summary>
    public bool AdoptsAnyFirstVersion { get; init; }

    /// <inheritdoc cref="ZabStart.MayHaveLostData"/>
    public bool MayHaveLostData { get; init; }

    /// <summary>How long an election can last before it counts as stuck (see <see cref="SearchProgress"/>), or 0 for no limit.</summary>
    public int Timeout { get; init; }

    /// <summary>The heartbeat timeout that this server announces in its notifications, or 0 for none.</summary>
    public int HeartbeatTimeout { get; init; }

    /// <summary>How long the election waits for a better vote after a quorum has agreed.</summary>
    public int FinalWait { get; init; } = 200;

    /// <summary>The first interval for resending votes, which then doubles (<c>fastleader.minNotificationInterval</c>).</summary>
    public int MinInterval { get; init; } = 200;

    /// <summary>
    /// How long a round can last while a reconfiguration is pending. Rounds must advance, because a newly added voter is a candidate only
    /// in even rounds.
    /// </summary>
    public int ReconfigRoundTimeout { get; init; } = 5_000;

    /// <summary>The longest interval for resending votes (<c>fastleader.maxNotificationInterval</c>).</summary>
    public int MaxInterval { get; init; } = 60_000;

    /// <summary>The longest resend interval for a non-voting server, which learns of a new leader only by asking again.</summary>
    public int MaxIntervalWithoutVote { get; init; } = 5_000;

    public static ElectionOptions From(ZabOptions options) => new()
    {
        MyId = options.Sid,
        AdoptsConfigurations = options.ReconfigEnabled,
        AdoptsAnyFirstVersion = options.StoresMembers || options.AuthenticatesPeers,
        MaxEpochJump = options.MaxEpochJump,
        MinInterval = options.MinNotificationInterval,
        MaxInterval = options.MaxNotificationInterval,
        Timeout = options.ElectionTimeout,
        HeartbeatTimeout = options.HeartbeatTimeout,
    };
}

/// <summary>This server's input to an election.</summary>
/// <param name="LastZxid">The last durable zxid, or <see cref="Vote.Untrusted"/>.</param>
/// <param name="Agreed">The last zxid that this server knows to be committed, or zero.</param>
internal sealed record Candidacy(Electorate Electorate, bool IsObserver, Zxid LastZxid, long CurrentEpoch, Zxid Agreed = default)
{
    /// <summary>Whether this server votes for other candidates but is not a candidate itself.</summary>
    public bool OnlyVotes { get; init; }

    /// <summary>This server's initial vote in a round. An observer's vote is empty.</summary>
    /// <remarks>
    /// A voter that a pending reconfiguration adds may have to lead, because its log may be ahead of all the old voters' logs. It is a
    /// candidate in even rounds, if its log contains that reconfiguration. In odd rounds it reports its last zxid but names no candidate,
    /// so that voters that have not seen the reconfiguration can elect a leader.
    /// </remarks>
    public Vote VoteOf(long myId, long round) => IsObserver
        ? new Vote(Vote.NoCandidate, new Zxid(Vote.NoCandidate), Vote.NoCandidate, 0)
        : new Vote(!OnlyVotes && MayBeCandidate(myId, round) ? myId : Vote.NoCandidate, LastZxid, CurrentEpoch, 0);

    private bool MayBeCandidate(long myId, long round) =>
        Electorate.Committed.IsParticipant(myId) || (round % 2 == 0 && Electorate.IsNext(myId, LastZxid));
}

/// <summary>The result of an election.</summary>
/// <param name="State">The new role, or <see cref="PeerState.Looking"/> to start again.</param>
/// <param name="Vote">The winning vote.</param>
/// <param name="NewConfiguration">The newer configuration with which to start again.</param>
internal sealed record ElectionOutcome(PeerState State, Vote Vote, QuorumConfiguration? NewConfiguration = null)
{
    /// <summary>Whether this server joins a leader that it could not have voted for. Its promise must then not count toward a quorum.</summary>
    public bool Abstains { get; init; }
}

internal readonly record struct OutgoingNotification(long To, ElectionNotification Notification);
