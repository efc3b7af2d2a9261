using System.Diagnostics;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Recipes.Inspection;

namespace Coordination.Dashboard;

/// <summary>Asks one specific leader to resign and waits for its successor, for the dashboard and for the tool.</summary>
/// <param name="isElection">Tells an election from a lock, which can have the same znodes.</param>
internal sealed class LeaderHandover(ICoordinationClient client, ZnodePath path, Func<LockDescription, bool> isElection)
{
    public static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan WithdrawalTimeout = TimeSpan.FromSeconds(5);

    private IReadOnlyList<FailureReport> _failures = [];

    public static string NameOf(LockContender participant) =>
        participant.Identity is "" ? $"session {ViewJson.Hex(participant.SessionId)}" : ViewJson.Clip(participant.Identity);

    /// <summary>Returns the participants, starting with the leader.</summary>
    public async Task<IReadOnlyList<LockContender>> ReadAsync(CancellationToken cancellationToken)
    {
        RecipeReport report = await RecipeInspector.ScanAsync(client, path, new() { IncludeServices = false, IncludeWork = true }, cancellationToken);
        _failures = report.Work.Failures;
        return report.Skipped.Contains(path)
            ? throw new AccessDeniedException(path)
            : report.Elections.Concat(report.Locks).FirstOrDefault(queue => queue.Path == path && isElection(queue))?.Contenders ?? [];
    }

    /// <returns>The new leader.</returns>
    /// <exception cref="RequestRejectedException">There is no other candidate, or the leader is not the expected one.</exception>
    /// <exception cref="TimeoutException">No other participant leads in time.</exception>
    public async Task<LockContender> RunAsync(IReadOnlyList<LockContender> participants, TimeSpan timeout, CancellationToken cancellationToken)
    {
        LockContender leader = participants[0];
        if (participants.All(other => IsSameInstance(other, leader)))
            throw Conflict($"{path} has no candidate other than its leader, {NameOf(leader)}. Start another instance first. Nothing was changed.");
        if (await client.TryGetAsync(leader.Path, cancellationToken) is not { } znode || znode.Stat.Czxid != leader.FencingToken)
            throw Conflict($"{NameOf(leader)} no longer leads {path}. Nothing was changed.");

        byte[] request = leader.IsReleaseRequested ? znode.Data.ToArray() : [.. "__REVOKE__ "u8, .. znode.Data.Span];
        try
        {
            await client.SetAsync(znode.Path, request, znode.Stat.Version, cancellationToken);
        }
        catch (Exception e) when (e is OutcomeUnknownException or ZnodeNotFoundException or OperationCanceledException)
        {
            // The request may have arrived, and the leader may have resigned already. The wait finds out.
        }

        try
        {
            return await WaitAsync(leader, timeout, cancellationToken);
        }
        catch (Exception e) when (e is not RequestRejectedException)
        {
            await WithdrawAsync(znode).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }
    }

    /// <summary>Returns null unless the new leader reports failing work. That is no error, because a report outlasts a repair.</summary>
    public string? WarningAbout(LockContender leader) => _failures.Any(report => report.Path == path && report.SessionId == leader.SessionId)
        ? $"The service has been failing on {NameOf(leader)}. If it fails again, leadership can return to the previous leader."
        : null;

    private static bool IsSameInstance(LockContender one, LockContender other) => one.SessionId == other.SessionId && one.Identity == other.Identity;

    private static RequestRejectedException Conflict(string message) => new(status: 409, message);

    private async Task<LockContender> WaitAsync(LockContender leader, TimeSpan timeout, CancellationToken cancellationToken)
    {
        long start = Stopwatch.GetTimestamp();
        while (true)
        {
            await Task.Delay(PollInterval, cancellationToken);
            LockContender? current = await ReadAsync(cancellationToken) is [var first, ..] ? first : null;
            if (current is not null && current.FencingToken != leader.FencingToken)
            {
                return IsSameInstance(current, leader)
                    ? throw Conflict($"{NameOf(leader)} resigned, but leads {path} again. The other candidates have left, or their work ends at once.")
                    : current;
            }

            if (Stopwatch.GetElapsedTime(start) >= timeout)
            {
                throw new TimeoutException($"{NameOf(leader)} " + current switch
                {
                    null => $"resigned, but {path} has no new leader. Check the logs of the other instances.",
                    { IsReleaseRequested: true } =>
                        $"still leads {path}, and has not read the request. Curator and kazoo never do. To move the leader, stop that instance.",
                    _ => $"still leads {path}. Its work may be in its grace period. If it ignores its tokens, restart that instance.",
                });
            }
        }
    }

    /// <summary>Other libraries would show an unread request as part of the leader's ID. A leader that has read it has raised the version.</summary>
    private async Task WithdrawAsync(Znode before)
    {
        using var limit = new CancellationTokenSource(WithdrawalTimeout);
        await client.TrySetAsync(before.Path, before.Data, before.Stat.Version + 1, limit.Token);
    }
}
