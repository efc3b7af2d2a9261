using Coordination.Client;
using Coordination.Proof.Tests.Processes;
using Coordination.Proof.Worker;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Testing;

namespace Coordination.Proof.Tests.Deadline;

/// <summary>The network fault of a trial, chosen at random in advance. A black hole silently drops all traffic.</summary>
/// <param name="Phase">The time from acquiring the lock to the start of the black hole.</param>
/// <param name="Direction">The direction that is blocked, or null for both.</param>
/// <param name="IsTerm">Whether the client holds leadership instead of a lock.</param>
internal sealed record DeadlinePlan(
    TimeSpan SessionTimeout, TimeSpan Phase, FrameDirection? Direction, TimeSpan DelayToServer, TimeSpan DelayToClient, bool IsTerm)
{
    /// <summary>Chooses a random plan. The fault starts anywhere within one session timeout, to cover the whole heartbeat cycle.</summary>
    public static DeadlinePlan Draw(Random random, IReadOnlyList<TimeSpan> timeouts)
    {
        TimeSpan timeout = timeouts[random.Next(timeouts.Count)];
        return new DeadlinePlan(
            timeout,
            timeout * (1.2 * random.NextDouble()),
            random.Next(5) switch
            {
                0 => FrameDirection.ToServer,
                1 => FrameDirection.ToClient,
                _ => null,
            },
            TimeSpan.FromMilliseconds(random.Next(80)),
            TimeSpan.FromMilliseconds(random.Next(80)),
            random.Next(2) == 0);
    }
}

/// <summary>The result of a trial.</summary>
/// <param name="BlackHoled">When the black hole began.</param>
/// <param name="Fired">
/// When the holder's lost token fired, or null if it did not fire within two timeouts of the other client's acquisition.
/// </param>
/// <param name="Acquired">When the other client acquired the lock.</param>
internal sealed record DeadlineOutcome(DeadlinePlan Plan, TimeSpan BlackHoled, TimeSpan? Fired, TimeSpan Acquired)
{
    /// <summary>How long before the other client acquired the lock the holder was told it had lost it. Negative means too late.</summary>
    public TimeSpan Lead => Fired is { } fired ? Acquired - fired : TimeSpan.MinValue;

    /// <summary>Whether the holder gave up its lock before its traffic was dropped. That is safe, but the trial proves nothing.</summary>
    public bool IsPremature => Fired < BlackHoled;

    public override string ToString() =>
        $"lead {Lead.TotalMilliseconds:f0} ms; black hole ({Plan.Direction?.ToString() ?? "both ways"}) {Plan.Phase.TotalMilliseconds:f0} ms after the acquisition,"
        + $" token {(Fired - BlackHoled)?.TotalMilliseconds:f0} ms and waiter {(Acquired - BlackHoled).TotalMilliseconds:f0} ms after it,"
        + $" timeout {Plan.SessionTimeout.TotalMilliseconds:f0} ms, latency {Plan.DelayToServer.TotalMilliseconds:f0}/{Plan.DelayToClient.TotalMilliseconds:f0} ms";
}

/// <summary>
/// One trial: a lock holder connects through a proxy, a waiter connects directly, and the proxy then drops the holder's traffic.
/// </summary>
internal sealed class DeadlineTrial(string server, ZnodePath path, DeadlinePlan plan)
{
    private static readonly TimeSpan CompetitorTimeout = TimeSpan.FromSeconds(20);

    /// <summary>Runs the trial with the Coordination client as the holder.</summary>
    public async Task<DeadlineOutcome> RunAsync(CancellationToken cancellationToken)
    {
        await using FaultProxy proxy = FaultProxy.Start(server);
        (proxy.DelayToServer, proxy.DelayToClient) = (plan.DelayToServer, plan.DelayToClient);
        await using CoordinationClient holderClient = await Clients.ConnectAsync(proxy.ConnectionString, plan.SessionTimeout, cancellationToken);
        IFenced holder = plan.IsTerm
            ? await holderClient.CreateLeaderLatch(path).WaitForLeadershipAsync(cancellationToken)
            : await holderClient.CreateLock(path).AcquireAsync(cancellationToken: cancellationToken);
        return await RunAsync(holder, proxy, () => Task.Delay(plan.Phase, cancellationToken), cancellationToken);
    }

    /// <summary>
    /// Runs the trial with a <see cref="NaiveHolder"/>. The proxy starts dropping traffic just after that holder receives a response.
    /// </summary>
    public async Task<DeadlineOutcome> RunNaiveAsync(CancellationToken cancellationToken)
    {
        await using FaultProxy proxy = FaultProxy.Start(server);
        (proxy.DelayToServer, proxy.DelayToClient) = (plan.DelayToServer, plan.DelayToClient);
        await using NaiveHolder holder = await NaiveHolder.AcquireAsync(proxy.ConnectionString, path, plan.SessionTimeout);
        return await RunAsync(holder, proxy, () => holder.WaitForResponseAsync(cancellationToken), cancellationToken);
    }

    private async Task<DeadlineOutcome> RunAsync(IFenced holder, FaultProxy proxy, Func<Task> phase, CancellationToken cancellationToken)
    {
        var fired = new TaskCompletionSource<TimeSpan>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using CancellationTokenRegistration registration = holder.HandleLostToken.Register(() => fired.TrySetResult(BootClock.Now));
        await using CoordinationClient competitorClient = await Clients.ConnectAsync(server, CompetitorTimeout, cancellationToken);
        Task<TimeSpan> competitor = AcquireAsync(competitorClient, cancellationToken);
        using (var queued = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken))
        {
            // If the holder has already lost its session, the waiter acquires at once and the queue never has two entries.
            await await Task.WhenAny(competitor, AwaitQueueAsync(competitorClient, queued.Token));
            await queued.CancelAsync();
        }

        await phase();
        TimeSpan blackHoled = BootClock.Now;
        if (plan.Direction is { } direction)
            proxy.BlackHole(direction);
        else
            proxy.BlackHole();

        TimeSpan acquired;
        try
        {
            acquired = await competitor.WaitAsync(Hang.Limit, cancellationToken);
        }
        catch (TimeoutException e)
        {
            throw new TimeoutException($"The waiter did not acquire within {Hang.Limit}; token fired: {fired.Task.IsCompleted}; {plan}", e);
        }

        // If the holder has not been told of its lost lock by now, the trial has failed. Wait only to report how late it is told.
        await ((Task)fired.Task).WaitAsync(plan.SessionTimeout * 2, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        TimeSpan? firedAt = fired.Task.IsCompletedSuccessfully ? await fired.Task : null;
        proxy.Heal();
        return new DeadlineOutcome(plan, blackHoled, firedAt, acquired);
    }

    private async Task<TimeSpan> AcquireAsync(CoordinationClient competitor, CancellationToken cancellationToken)
    {
        if (plan.IsTerm)
            await competitor.CreateLeaderLatch(path).WaitForLeadershipAsync(cancellationToken);
        else
            await competitor.CreateLock(path).AcquireAsync(cancellationToken: cancellationToken);
        return BootClock.Now;
    }

    /// <summary>Waits until the waiter is queued after the holder, which must happen before the proxy starts dropping traffic.</summary>
    private Task AwaitQueueAsync(CoordinationClient competitor, CancellationToken cancellationToken) =>
        competitor.WaitForChildrenAsync(path, static names => names?.Count == 2, cancellationToken);
}
