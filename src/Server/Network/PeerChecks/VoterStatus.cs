namespace Coordination.Server.Network.PeerChecks;

internal enum Verdict
{
    Unverified,
    Verified,
    Failed,
}

/// <summary>What the peer check has found out about another voter.</summary>
/// <param name="Reason">Why the voter is not verified, or an empty string.</param>
internal sealed record VoterStatus(long Server, Verdict Verdict, string Reason, IReadOnlyList<(string Setting, string Text)> Differences);
