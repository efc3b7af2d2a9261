using System.Text;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Layout: one ephemeral <c>&lt;path&gt;/&lt;uuid&gt;</c> per participant, and the persistent <c>&lt;path&gt;/ready</c> once enough have
/// arrived. A round consists of the participants that are older than <c>ready</c>, which stays until the last of them has left. A slow
/// participant can therefore always tell that it was counted, even after the others have deleted their znodes.
/// </summary>
/// <param name="context">The client, clock and logger.</param>
/// <param name="path">The barrier's path.</param>
/// <param name="participants">The number of participants that opens the barrier.</param>
internal sealed class DistributedDoubleBarrier(RecipeContext context, ZnodePath path, int participants) : IDistributedDoubleBarrier
{
    private readonly ZnodePath _ready = path / BarrierMembers.Ready;
    private readonly byte[] _data = Encoding.UTF8.GetBytes(RecipeContext.DefaultIdentity);

    public async ValueTask<IBarrierStay> EnterAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default)
    {
        TimeSpan wait = LockTimeout.Of(timeout);
        await CallerContext.Leave();
        var members = new BarrierMembers(context, path, participants);
        bool entered = false;
        try
        {
            entered = await WaitLimit.RunAsync(context, path, wait, (limit, token) => EnterAsync(members, limit, token), cancellationToken);
            return entered
                ? new BarrierStay(context, members)
                : throw new TimeoutException(
                    $"{TimeoutText.After(wait)} waiting for {participants} participants to enter the double barrier {path}.");
        }
        finally
        {
            if (!entered)
                _ = members.WithdrawAsync();
        }
    }

    private async Task<bool> EnterAsync(BarrierMembers members, WaitLimit limit, CancellationToken cancellationToken)
    {
        while (true)
        {
            using var untilLost = new CancellationTokenSource();
            try
            {
                SessionInfo session = await members.JoinAsync(_data, cancellationToken);
                ZnodeChildren children = await context.Client.GetChildrenAsync(path, cancellationToken);
                List<string> present = BarrierMembers.Of(children);
                members.EnteredAt = children.Stat.Pzxid;
                bool hasReady = present.Count < children.Names.Count;
                if (hasReady && await FindRoundInProgressAsync(present, cancellationToken) is { } openedAt)
                {
                    members.EnteredAt = openedAt;
                    return true;
                }

                if (hasReady && !await members.TryCloseAsync(children, cancellationToken))
                    continue;

                if (await members.AreEnoughAsync(present, cancellationToken))
                {
                    if (await members.TryOpenAsync(members.Own, _data, cancellationToken))
                        return true;
                    continue;
                }

                if (limit.IsOver)
                    return false;

                using IDisposable lost = session.CancelWhenLost(untilLost);
                using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, untilLost.Token);

                // The stream is shared and can still show the previous round, so only a znode created after the listing counts.
                IObservable<ZnodeView> door = context.Client.Observe(_ready);
                if (await limit.WaitAsync(WaitForDoorAsync, either.Token))
                    return true;

                async Task WaitForDoorAsync(CancellationToken token)
                {
                    ZnodeView opened = await door.WaitForAsync(view => view.Current?.Stat.Czxid > children.Stat.Pzxid, token);
                    members.EnteredAt = opened.Current!.Stat.Czxid;
                }
            }
            catch (OperationCanceledException) when (untilLost.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
            {
                // The participant's znode ends with its session. Join again.
            }
            catch (Exception e) when (limit.Retries(e) || e is ZnodeNotFoundException)
            {
                await limit.PauseAsync(e, context.Time, cancellationToken);
            }
        }
    }

    /// <summary>Checks whether a participant of the round that <c>ready</c> opened is still inside. It can be the caller.</summary>
    /// <returns>The zxid that opened the round, or null if the round is over.</returns>
    private async Task<long?> FindRoundInProgressAsync(List<string> present, CancellationToken cancellationToken)
    {
        IReadOnlyList<Znode?> all = await context.Client.GetManyAsync([_ready, .. present.Select(name => path / name)], cancellationToken);
        long? openedAt = all[0]?.Stat.Czxid;
        return all.Skip(1).Any(member => member is { Stat.EphemeralOwner: not 0 } && member.Stat.Czxid < openedAt) ? openedAt : null;
    }
}
