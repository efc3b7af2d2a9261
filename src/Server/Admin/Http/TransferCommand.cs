using System.Globalization;
using Coordination.Protocol;
using Coordination.Server.Consensus.Leading;
using Coordination.Server.Runtime;
using Microsoft.AspNetCore.Http;

namespace Coordination.Server.Admin;

/// <summary>
/// Transfers leadership and reports the outcome. Only a leader can name its successor, so a follower that receives the command first
/// becomes the leader itself and then transfers to the target. The command is not forwarded, so the caller's credentials stay here.
/// </summary>
internal sealed class TransferCommand(CommandContext server, ReplicaLoop loop)
{
    public const string Name = "transfer_leadership";

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan JoinLimit = TimeSpan.FromSeconds(5);

    /// <summary>The timeout: a leader abandons a transfer after <c>syncLimit</c>, and a successor needs time to start.</summary>
    private TimeSpan Limit => (server.Options.TickTime * server.Options.Ensemble.SyncLimit) + AdminServer.Timeout;

    public async Task RunAsync(HttpContext context)
    {
        CancellationToken cancellationToken = context.RequestAborted;
        if (await ReadAsync(cancellationToken) is not { } before)
        {
            await JsonReply.SendErrorAsync(context, 409, Name, "This server is standalone, so it has no leadership to transfer");
            return;
        }

        long? target = null;
        if ((string?)context.Request.Query["to"] is { } text)
        {
            if (!long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long id) || before.Members.WeightOf(id) == 0)
            {
                IEnumerable<long> voters = before.Members.Members.Select(static member => member.Id)
                    .Where(voter => before.Members.WeightOf(voter) > 0);
                await JsonReply.SendErrorAsync(context, 400, Name, $"The new leader must be a voting member: {string.Join(", ", voters)}");
                return;
            }

            target = id;
        }

        string? failure = await MoveAsync(before, target, cancellationToken);
        View after = (await ReadAsync(cancellationToken))!;
        await JsonReply.SendAsync(
            context, failure is null ? 200 : 409, Name,
            ("previous_leader_id", before.Leader), ("leader_id", after.Leader), ("command", Name), ("error", failure));
    }

    /// <returns>Why the transfer failed, or null.</returns>
    private async Task<string?> MoveAsync(View before, long? target, CancellationToken cancellationToken)
    {
        if (before.Leader is null)
            return "An election is in progress";
        if (before.Leader == target)
            return null;

        if (before.Leader != before.Own)
        {
            if (before.Members.WeightOf(before.Own) == 0)
                return "This member does not vote. Send the command to a voting member";
            if (!await OnLoopAsync(() => server.Ensemble!.TryAskForLeadership(), cancellationToken))
                return "The leader is an Apache ZooKeeper server, which cannot transfer leadership, or an election is in progress";
            if (!await WaitUntilAsync(() => server.IsServing && server.Ensemble!.MayPropose, Limit, server.Time, cancellationToken))
                return "The leader did not transfer leadership in time. Its log has the reason";
            if (target is null || target == before.Own)
                return null;
        }

        // A new leader serves as soon as a quorum has joined it, so a healthy target may still be joining. The wait uses real time,
        // because a clock that a test controls would never end it for a stopped member.
        if (target is { } follower)
            await WaitUntilAsync(() => HasJoined(follower), JoinLimit, TimeProvider.System, cancellationToken);

        TransferOutcome outcome = await Task.Run(() => loop.TransferLeadershipAsync(target, Limit, server.Time), cancellationToken)
            .WaitAsync(Limit * 2, server.Time, cancellationToken);
        return outcome switch
        {
            { Successor: { } successor } when target is null || successor == target => null,
            { Successor: { } successor } => Invariant($"The members held an election, and member {successor} won it"),
            { Rejection: { } rejection } when target is not null => Invariant($"Member {target} cannot take over: {rejection}"),
            { Rejection: not null } => "No follower can take over. One must be connected and up to date, and none may be an Apache server",
            _ => "No other member took over in time",
        };
    }

    private bool HasJoined(long follower) =>
        server.Ensemble!.Learners.Any(learner => learner.Link.Sid == follower && learner.Stage == LearnerStage.Active);

    private async Task<bool> WaitUntilAsync(Func<bool> condition, TimeSpan limit, TimeProvider time, CancellationToken cancellationToken)
    {
        long start = time.GetTimestamp();
        while (time.GetElapsedTime(start) < limit)
        {
            if (await OnLoopAsync(condition, cancellationToken))
                return true;
            await Task.Delay(PollInterval, TimeProvider.System, cancellationToken);
        }

        return false;
    }

    private Task<View?> ReadAsync(CancellationToken cancellationToken) => OnLoopAsync(
        () => server.Ensemble is { } peer
            ? new View(peer.Options.Sid, peer.Status.State == PeerState.Looking ? null : peer.Status.Leader, peer.Membership.Committed)
            : null,
        cancellationToken);

    /// <summary>
    /// Runs a call on the event loop, with a timeout. A thread that posts to an idle event loop may have to run the loop itself, and could
    /// then not time out, so a thread pool thread does the posting.
    /// </summary>
    private Task<T> OnLoopAsync<T>(Func<T> call, CancellationToken cancellationToken) =>
        Task.Run(() => loop.CallAsync((_, _) => call()), cancellationToken).WaitAsync(AdminServer.Timeout, server.Time, cancellationToken);

    private sealed record View(long Own, long? Leader, QuorumConfiguration Members);
}
