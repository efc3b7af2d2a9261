using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes.Inspection;

namespace Coordination.Recipes.Doctor;

/// <summary>Asks one specific leader to resign and waits for its successor, for the dashboard and for the tool.</summary>
/// <param name="isElection">Tells an election from a lock, which can have the same znodes.</param>
internal sealed class LeaderHandover(ICoordinationClient client, ZnodePath path, Func<LockDescription, bool> isElection)
{
    public static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan WithdrawalTimeout = TimeSpan.FromSeconds(5);

    /// <summary>How long a new leader must last. Work that fails at its start ends the term sooner.</summary>
    private static readonly TimeSpan ShortestTerm = TimeSpan.FromSeconds(1);

    private IReadOnlyList<FailureReport> _failures = [];

    /// <summary>Whether to proceed although a candidate may be Curator's.</summary>
    public bool Force { get; init; }

    /// <summary>Whether the request may have reached the leader.</summary>
    public bool IsRequested { get; private set; }

    public static string NameOf(LockContender participant) =>
        participant.Identity is "" ? $"session {Quantities.Hex(participant.SessionId)}" : Quantities.Clip(participant.Identity);

    /// <summary>Returns the participants, starting with the leader.</summary>
    public async Task<IReadOnlyList<LockContender>> ReadAsync(CancellationToken cancellationToken)
    {
        RecipeReport report = await RecipeInspector.ScanAsync(client, path, new() { IncludeServices = false, IncludeWork = true }, cancellationToken);
        _failures = report.Work.Failures;
        return report.Skipped.Contains(path)
            ? throw new AccessDeniedException(path)
            : report.Elections.Concat(report.Locks).FirstOrDefault(queue => queue.Path == path && isElection(queue))?.Contenders ?? [];
    }

    /// <returns>The new leader, and a warning if it could not be asked whether it is running.</returns>
    /// <exception cref="HandoverException">The handover is unsafe or impossible, or the new leader has been failing.</exception>
    /// <exception cref="TimeoutException">No other participant leads in time.</exception>
    public async Task<(LockContender Leader, string? Warning)> RunAsync(
        IReadOnlyList<LockContender> participants, TimeSpan timeout, CancellationToken cancellationToken)
    {
        LockContender leader = participants[0];
        if (participants.All(other => IsSameInstance(other, leader)))
        {
            throw new HandoverException(
                $"{path} has no candidate other than its leader, {NameOf(leader)}. Start another instance first. Nothing was changed.");
        }

        if (!Force && HandoverRule.Refusal(participants.Skip(1), static candidate => candidate.Path.Name, NameOf) is { } refusal)
        {
            throw new HandoverException(
                $"{refusal} Stop the leader's instance, or use 'coordination handover --force' if no candidate is a LeaderLatch.");
        }

        if (await client.TryGetAsync(leader.Path, cancellationToken) is not { } znode || znode.Stat.Czxid != leader.FencingToken)
            throw new HandoverException($"{NameOf(leader)} no longer leads {path}. Nothing was changed.");

        IsRequested = true;
        try
        {
            await client.SetAsync(znode.Path, ReleaseSignal.Before(znode.Data), znode.Stat.Version, cancellationToken);
        }
        catch (Exception e) when (e is OutcomeUnknownException or ZnodeNotFoundException or OperationCanceledException)
        {
            // The request may have arrived, and the leader may have resigned already. The wait finds out.
        }

        try
        {
            return await WaitAsync(leader, timeout, cancellationToken);
        }
        catch (Exception e) when (e is not HandoverException)
        {
            await WithdrawAsync(znode).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }
    }

    /// <summary>Curator's latch stops watching the participant before it when that znode is written.</summary>
    private static bool MayBeCurator(LockContender participant) => ContenderName.MayBeCurator(participant.Path.Name);

    private static bool IsSameInstance(LockContender one, LockContender other) => one.SessionId == other.SessionId && one.Identity == other.Identity;

    private async Task<(LockContender, string?)> WaitAsync(LockContender leader, TimeSpan timeout, CancellationToken cancellationToken)
    {
        long start = TimeProvider.System.GetTimestamp();
        while (true)
        {
            await Task.Delay(PollInterval, TimeProvider.System, cancellationToken);
            IReadOnlyList<LockContender> queue = await ReadAsync(cancellationToken);
            LockContender? current = queue is [var first, ..] ? first : null;
            if (current is not null && current.FencingToken != leader.FencingToken)
            {
                if (IsSameInstance(current, leader))
                {
                    throw new HandoverException(
                        $"{NameOf(leader)} resigned, but leads {path} again. The other candidates have left, or their work ends at once.");
                }

                bool mayAsk = !queue.Take(2).Any(other => MayBeCurator(other) && !IsSameInstance(other, leader));
                if (await LastsAsync(current, mayAsk, cancellationToken))
                    return (RequireNoFailure(current), mayAsk ? null : $"{NameOf(current)} was not asked to confirm that it is running. Check its log.");
            }

            if (TimeProvider.System.GetElapsedTime(start) >= timeout)
                throw new TimeoutException(OneLine($"{NameOf(leader)} {DescribeDelay(leader, current)}"));
        }
    }

    private string DescribeDelay(LockContender leader, LockContender? current) => current switch
    {
        null => $"resigned, but {path} has no new leader. Check the logs of the other instances.",
        _ when current.FencingToken != leader.FencingToken =>
            $"resigned, but {NameOf(current)} has not confirmed that it leads {path}. It may have crashed, or may not read EndRequestedToken.",
        { IsReleaseRequested: true } =>
            $"still leads {path}, and has not read the request. Curator and kazoo never do. To move the leader, stop that instance.",
        _ => $"still leads {path}. Its work may be in its grace period. If it ignores its tokens, restart that instance.",
    };

    /// <summary>A crashed candidate keeps its znode until its session expires. Only a running leader answers a write with its own.</summary>
    private async Task<bool> LastsAsync(LockContender next, bool mayAsk, CancellationToken cancellationToken)
    {
        try
        {
            if (mayAsk && await client.TryGetAsync(next.Path, cancellationToken) is { Stat.Version: 0 } znode)
                await client.TrySetAsync(znode.Path, znode.Data, expectedVersion: 0, cancellationToken);
        }
        catch (Exception e) when (e is OutcomeUnknownException or ZnodeNotFoundException)
        {
            return false;
        }

        await Task.Delay(ShortestTerm, TimeProvider.System, cancellationToken);
        return await client.ExistsAsync(next.Path, cancellationToken) is { } stat && (!mayAsk || stat.Version > 1);
    }

    private LockContender RequireNoFailure(LockContender next) => _failures.Any(report => report.Path == path && report.SessionId == next.SessionId)
        ? throw new HandoverException(
            $"The leader has moved, but the service has been failing on {NameOf(next)}, which now leads {path}. Check its log.", hasMoved: true)
        : next;

    /// <summary>Other libraries would show an unread request as part of the leader's ID. A leader that has read it has raised the version.</summary>
    private async Task WithdrawAsync(Znode before)
    {
        using var limit = new CancellationTokenSource(WithdrawalTimeout, TimeProvider.System);
        await client.TrySetAsync(before.Path, before.Data, before.Stat.Version + 1, limit.Token);
    }
}
