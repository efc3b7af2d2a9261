namespace Coordination.Client;

internal enum ProbeKind
{
    /// <summary>Asks whether a server's process is running. Every server understands it.</summary>
    Liveness,

    /// <summary>Asks whether a member can serve a session, with <see cref="Protocol.ServingProbe"/>.</summary>
    Serving,
}

internal enum ProbeResult
{
    Pending,

    Unreachable,

    /// <summary>The connection was closed without an answer, as a server does at its connection limit.</summary>
    Closed,

    /// <summary>The server has answered, but has not said that it can serve a session.</summary>
    Alive,

    /// <summary>The member can serve a session, and the probe's connection stays open for it.</summary>
    Serving,
}

/// <summary>A question to a server on a new connection, without a session. <see cref="ProbeSockets"/> asks it and records the result.</summary>
internal sealed class Probe(Candidate address, ProbeKind kind, TimeSpan startedAt)
{
    public static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    public Candidate Address { get; } = address;

    public ProbeKind Kind { get; } = kind;

    public TimeSpan StartedAt { get; } = startedAt;

    public bool IsSent { get; set; }

    public ProbeResult Result { get; set; }

    public bool HasAnswered => Result is ProbeResult.Alive or ProbeResult.Serving;

    public bool HasReacted => HasAnswered || Result == ProbeResult.Closed;
}
