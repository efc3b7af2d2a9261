using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Server.Tests.Hosting.Isolation;

public sealed class InterruptedPromotionTests
{
    [Theory]
    [InlineData(MemberKind.Current, false)]
    [InlineData(MemberKind.Current, true)]
    [InlineData(MemberKind.Apache, false)]
    public async Task Survivors_complete_the_promotion_of_an_observer_that_the_dead_leader_did_not_commit(MemberKind observer, bool observerMasters)
    {
        await using IsolationRun run = new(new()
        {
            Kinds = [MemberKind.Current, MemberKind.Current, MemberKind.Current, observer],
            Observers = new HashSet<long> { 4 },
            ObserverMasters = observerMasters,
            TickTime = 2000,
            Configuration = new Dictionary<string, string>(StringComparer.Ordinal) { ["reconfigEnabled"] = "true", ["skipACL"] = "yes" },
        });
        (MemberProcess leader, MemberProcess first, MemberProcess second) = await run.ServeAllAsync();
        await run.WriteAsync(leader, "before", 5);
        using RawClient client = await RawClient.ConnectAsync(leader.Endpoint);

        // The paused followers find the proposal in their sockets after the leader has died.
        first.Pause();
        second.Pause();
        string voter = run.Ensemble.Lines[3].Replace(":observer", $":participant;{run[4].ConnectionString}", StringComparison.Ordinal);
        await client.SendAsync(OpCode.Reconfig, new ReconfigRequest(voter, null, null, -1));
        await run.WaitAsync(() => Task.FromResult(File.Exists($"{leader.ConfigurationFile}.dynamic.next")), "the change is not proposed");
        await leader.ModeAsync(Cancellation);
        await leader.KillAsync();
        first.Resume();
        second.Resume();

        long start = TimeProvider.System.GetTimestamp();
        await run.WaitAsync(async () => await run[4].ModeAsync(Cancellation) is "follower" or "leader", "the observer does not vote");
        await run.WriteAsync(await run.ServeAsync(first, second, run[4]), "after", 5);
        TestReport.Line($"interrupted promotion ({observer}, masters: {observerMasters}): served after {TimeProvider.System.GetElapsedTime(start)}");
        await run.HaveAllWritesAsync(first, second, run[4]);
    }
}
