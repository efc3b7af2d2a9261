using System.Text;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Layout: one ephemeral <c>&lt;path&gt;/&lt;uuid&gt;</c> per participant, and the persistent <c>&lt;path&gt;/ready</c> once enough have
/// arrived. A round consists of the participants whose znodes were created before the last write of <c>ready</c>, which exists until the
/// last of them has left. A slow participant can therefore always tell that it was counted, even after the others have deleted their
/// znodes. A late participant joins the round by writing <c>ready</c> again while another participant is still inside.
/// </summary>
/// <param name="participants">How many participants must arrive before the barrier opens.</param>
internal sealed class DistributedDoubleBarrier(RecipeContext context, ZnodePath path, int participants) : IDistributedDoubleBarrier
{
    private readonly ZnodePath _ready = path / BarrierMembers.Ready;
    private readonly byte[] _data = Encoding.UTF8.GetBytes(RecipeContext.DefaultIdentity);

    public async ValueTask<IBarrierStay> EnterAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default)
    {
        TimeSpan wait = LockTimeout.Of(timeout);
        await LeaveContext.Now();
        var members = new BarrierMembers(context, path, participants);
        bool entered = false;
        try
        {
            entered = await WaitLimit.RunAsync(context, path, wait, (limit, token) => EnterAsync(members, limit, token), cancellationToken);
            if (entered)
                return new BarrierStay(context, members);

            await members.WithdrawWhileConnectedAsync();
            throw new TimeoutException(OneLine(
                Invariant($"{TimeoutText.After(wait)} waiting for {participants} participants to enter the double barrier {path}.")));
        }
        catch (OperationCanceledException)
        {
            await members.WithdrawWhileConnectedAsync();
            throw;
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
                if (hasReady && await FindRoundInProgressAsync(present, cancellationToken) is ({ } ready, { } inside))
                {
                    if (await TryJoinRoundAsync(members, ready, inside, cancellationToken))
                        return true;
                    continue;
                }

                if (hasReady && !await members.TryCloseAsync(children, cancellationToken))
                    continue;

                if (await members.HasEnoughMembersAsync(present, cancellationToken))
                {
                    if (await members.TryOpenAsync(members.Own, _data, cancellationToken))
                        return true;
                    continue;
                }

                if (limit.HasElapsed)
                    return false;

                using IDisposable lost = session.CancelWhenLost(untilLost);
                using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, untilLost.Token);

                // The watch is shared with other subscribers and may still show the previous round's ready znode. Accept only a ready znode
                // that was created after the children were listed above.
                IObservable<ZnodeView> readyNode = context.Client.Observe(_ready);
                if (await limit.WaitAsync(WaitForReadyAsync, either.Token))
                    return true;

                async Task WaitForReadyAsync(CancellationToken token)
                {
                    ZnodeView opened = await readyNode.WaitForAsync(view => view.Current?.Stat.Czxid > children.Stat.Pzxid, token);
                    members.EnteredAt = opened.Current!.Stat.Czxid;
                }
            }
            catch (OperationCanceledException) when (untilLost.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
            {
                // The participant's znode is deleted with its session, so join again.
            }
            catch (Exception e) when (limit.Retries(e) || e is ZnodeNotFoundException)
            {
                await limit.PauseAsync(e, context.Time, cancellationToken);
            }
        }
    }

    /// <summary>Finds the participants of the current round that are still inside. The caller can be one of them.</summary>
    /// <returns>The <c>ready</c> znode and those participants, or null if the round is over.</returns>
    private async Task<(Znode Ready, ZnodePath[] Inside)?> FindRoundInProgressAsync(List<string> present, CancellationToken cancellationToken)
    {
        // Read the ready znode last. Another participant may have written it, which admits the caller, just before leaving.
        IReadOnlyList<Znode?> all = await context.Client.GetManyAsync([.. present.Select(name => path / name), _ready], cancellationToken);
        if (all[^1] is not { } ready)
            return null;

        ZnodePath[] inside =
        [
            .. all.OfType<Znode>().Where(member => member.Stat.EphemeralOwner != 0 && member.Stat.Czxid < ready.Stat.Mzxid)
                .Select(static member => member.Path),
        ];
        return inside.Length == 0 ? null : (ready, inside);
    }

    /// <summary>
    /// Admits a late participant by writing <c>ready</c>. The write succeeds only while another participant is still inside, so the others
    /// learn that they must wait for the late one.
    /// </summary>
    /// <returns>False if the barrier has changed and must be read again.</returns>
    private async Task<bool> TryJoinRoundAsync(BarrierMembers members, Znode ready, ZnodePath[] inside, CancellationToken cancellationToken)
    {
        if (inside.Contains(members.Own))
        {
            members.EnteredAt = ready.Stat.Mzxid;
            return true;
        }

        // The participant with the lowest name leaves last, so its znode exists for as long as the round lasts.
        TransactionOutcome outcome = await context.Client.BeginTransaction()
            .Check(members.Own, -1).Check(inside[0], -1).Set(_ready, ready.Data).TryCommitAsync(cancellationToken);

        // If an ACL denies the write, the participant enters without being recorded, as in Curator. The others then do not wait for it.
        return outcome.Error != ErrorCode.NoNode;
    }
}
