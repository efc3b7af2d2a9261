using Coordination.Protocol;
using Coordination.Server.Consensus.Integrity;

namespace Coordination.Server.Consensus.Election;

/// <summary>
/// Decides which candidates a member without data may support. The member cannot tell a first start from a lost disk, so any other voter
/// may have the only copy of a write that the member once acknowledged. A candidate that is not behind any other voter has every such write.
/// </summary>
/// <remarks>A candidate without transactions needs no reports, so that a quorum can start an ensemble. See also <see cref="BootstrapGate"/>.</remarks>
internal sealed class HistoryReports(long myId, bool mayHaveLostData)
{
    // Each voter's latest vote, which is at least as new as its own history. A report stays valid while its voter is down.
    private readonly Dictionary<long, (Vote Vote, IdentityView Identity)> _reports = [];

    /// <summary>False once the member has synchronized with a leader, or knows that the ensemble has no write that it could have lost.</summary>
    public bool AreNeeded { get; private set; } = mayHaveLostData;

    public void Begin(Candidacy candidacy) => AreNeeded &= candidacy.CurrentEpoch == 0 && candidacy.LastZxid <= Zxid.Zero;

    public void Observe(long sender, in ElectionNotification notification, Electorate electorate)
    {
        if (!AreNeeded || !electorate.IsVoter(sender))
            return;

        // A voter that has a leader repeats the vote of the last election while its log grows. A damaged one cannot say what it had.
        if (notification.State != PeerState.Looking || (notification.Zxid == Vote.Untrusted && BootstrapGate.ShowsHistory(notification)))
        {
            _reports.Remove(sender);
            return;
        }

        Vote vote = new(notification.Leader, notification.Zxid, notification.PeerEpoch, notification.Round);
        _reports[sender] = (vote, IdentityView.Parse(notification.Extension));
        AreNeeded = electorate.Voters.Any(voter => voter != myId && (!_reports.TryGetValue(voter, out var report) || HasTransactions(report.Vote)));
    }

    /// <summary>Returns the voters that may have transactions that the candidate of a vote lacks.</summary>
    public long[] FindAwaited(Vote vote, Electorate electorate) =>
        AreNeeded ? [.. electorate.Voters.Where(voter => voter != myId && voter != vote.Leader && MayBeAhead(voter, vote))] : [];

    private static bool HasTransactions(in Vote vote) => vote.Zxid > Zxid.Zero;

    private bool MayBeAhead(long voter, in Vote vote)
    {
        if (!_reports.TryGetValue(voter, out var report))
            return HasTransactions(vote);

        // The zxids of another ensemble say nothing about the candidate's.
        return HasTransactions(report.Vote) && (report.Vote with { Leader = vote.Leader }).IsBetterThan(vote)
            && !report.Identity.Contradicts(_reports.GetValueOrDefault(vote.Leader).Identity);
    }
}
