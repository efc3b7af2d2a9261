using System.Net;

namespace Coordination.Server.Network.PeerChecks;

/// <summary>What the election transport has seen of one server. It explains a failure without sending anything, so it suits any peer.</summary>
internal sealed record VoterContact
{
    /// <summary>How long a greeting shows that the server is running. A server without a leader connects at least once a minute.</summary>
    private static readonly TimeSpan GreetingLifetime = TimeSpan.FromSeconds(70);

    /// <summary>The election connection in use, or null.</summary>
    public PeerStream? Connection { get; init; }

    /// <summary>Whether a notification has arrived on <see cref="Connection"/>.</summary>
    public bool HasVoted { get; init; }

    /// <summary>Whether that notification announced the check. It ends with the connection, because the server may be downgraded.</summary>
    public bool SupportsCheck => Process is not null;

    /// <summary>The <see cref="PeerCheck.Process"/> in that announcement.</summary>
    public string? Process { get; init; }

    /// <summary>Whether the server has ever sent a notification.</summary>
    public bool HasEverVoted { get; init; }

    public bool WasDialed { get; init; }

    /// <summary>Why the last attempt to connect failed, or null.</summary>
    public string? DialFailure { get; init; }

    /// <summary>The origin and timestamp of the last greeting since a connection closed.</summary>
    public (IPAddress From, long At)? Greeting { get; init; }

    /// <summary>Whether the server is known to have run since this member started.</summary>
    public bool WasSeen => HasEverVoted || Greeting is not null || (WasDialed && DialFailure is null);

    /// <summary>Explains why no notification has arrived, or returns null if nothing is known to be wrong.</summary>
    public string? ExplainSilence(long myId, TimeProvider time) => this switch
    {
        { Connection: not null } => HasEverVoted ? "Its election port accepts connections, but it does not respond. Check its log." : null,
        { DialFailure: { } failure, Greeting: { } greeting } when time.GetElapsedTime(greeting.At) < GreetingLifetime =>
            Invariant($"It is running at {greeting.From}, but connections to its election port fail at {failure.TrimEnd('.')}. If they are refused or ")
            + "time out, check firewalls, and whether its own machine resolves its name to another address, such as 127.0.1.1.",
        { DialFailure: { } failure } =>
            $"Connections to its election port fail at {failure.TrimEnd('.')}. If it is running, check its log, its address and firewalls.",
        { WasDialed: true } =>
            "A server listens on its election port, but does not keep or return connections. Check its log and its myid file, whether it "
            + Invariant($"can connect to server {myId}, and whether another server has the id {myId}."),
        { HasEverVoted: true } => "Its election connection has closed. If it is running, check its log and the network.",
        _ => null,
    };
}
