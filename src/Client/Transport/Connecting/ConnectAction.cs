namespace Coordination.Client;

/// <summary>What the <see cref="ConnectPlan"/> asks its caller to do.</summary>
internal abstract record ConnectAction
{
    /// <summary>Start the retry pipeline, which reports when each pass is due.</summary>
    public sealed record StartRetries : ConnectAction;

    public sealed record LookUp(ServerAddress Server) : ConnectAction;

    public sealed record Dial(Candidate Address) : ConnectAction;

    /// <summary>Tell the retry pipeline that no server has accepted the client.</summary>
    public sealed record FailPass : ConnectAction;

    /// <summary>Look up all servers in the background, because the plan may soon probe them.</summary>
    public sealed record RefreshAddresses : ConnectAction;

    /// <summary>Close the watched connection. The plan has chosen the next address.</summary>
    public sealed record Drop(string Reason) : ConnectAction;
}
