using System.Text;
using Coordination.Client;
using Coordination.Recipes.Inspection;
using Coordination.Testing;
using static Coordination.Recipes.Tests.PartitionInstances;

namespace Coordination.Recipes.Tests;

/// <summary>A bad release gets no work that runs well elsewhere.</summary>
public abstract class StandbyContract(RecipeFixture fixture) : RecipeContract(fixture)
{
    private const int CrashLoop = 3422;
    private const int StandsByFailing = 3424;
    private const int StandbyEnded = 3425;

    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan RestartDelay = new PartitionedServiceOptions().RestartDelay;

    private readonly ObservedTimeProvider _time = new();

    [Fact]
    public async Task An_instance_whose_partitions_all_fail_stands_by_stays_reported_and_is_tried_again()
    {
        await using PartitionInstances group = new() { Throws = static index => index == 1 };
        group.Start(_one, Names(6));
        await group.UntilCountsAsync(6);
        group.Start(_two, Names(6), _time);
        await UntilAsync(static work => work.Partitioners is [{ Instances: [{ Partitions: 3 }, { Partitions: 3 }] }]);

        await _time.AdvanceUntilAsync(TimeSpan.FromMilliseconds(250), () => group.CountOf(StandsByFailing) == 1, "the instance stands by");
        await group.UntilCountsAsync(6);
        WorkReport standing = await UntilAsync(static work => work.Failures is [{ IsWholeInstance: true }], step: TimeSpan.FromMilliseconds(250));
        PartitionerInstance instance = Assert.Single(standing.Partitioners[0].Instances, static one => one.Standby is not null);
        Assert.Equal((_two.Session.Id, StandbyReason.Failing, 0), (instance.SessionId, instance.Standby, instance.Partitions));
        Assert.Equal("System.InvalidOperationException", standing.Failures[0].Failures[0].ExceptionType);

        group.Throws = static _ => false;
        await _time.AdvanceUntilAsync(StandbyRule.Rest / 10, () => group.CountOf(StandbyEnded) == 1, "the instance is tried again");
        await UntilAsync(static work => work.Failures is [], step: TimeSpan.FromSeconds(2));
        await group.UntilCountsAsync(3, 3);
    }

    [Fact]
    public async Task An_instance_that_stands_by_after_an_outage_takes_the_share_of_one_that_restarts()
    {
        await using PartitionInstances group = new(_time);
        await StartThreeUntilTheLastStandsByAsync(group);
        group.Throws = static _ => false;
        group.Loads.Clear();

        await group.RequestStopAsync(1);
        await group.UntilAsync(() => group.CountOf(StandbyEnded) == 1);
        await _time.AdvanceUntilAsync(Step, () => group.ShareOf(2) == 20, "the third instance runs the share of the second");
        group.Start(_two, Names(40));
        await _time.AdvanceUntilAsync(group.UntilCountsAsync(14, 13, 13), Step);

        Assert.Equal(20, group.Loads.Max());
    }

    [Fact]
    public async Task A_broken_instance_stands_by_again_after_another_has_restarted()
    {
        await using PartitionInstances group = new(_time);
        await StartThreeUntilTheLastStandsByAsync(group);

        await group.RequestStopAsync(1);
        await group.UntilAsync(() => group.CountOf(StandbyEnded) == 1);
        group.Start(_two, Names(40));

        await _time.AdvanceUntilAsync(RestartDelay, () => group.CountOf(StandsByFailing) == 2, "the third instance stands by again");
        await _time.AdvanceUntilAsync(group.UntilCountsAsync(20, 20), Step);
    }

    [Fact]
    public async Task The_share_of_a_member_that_left_waits_briefly_for_one_that_stands_by_after_failures()
    {
        await using PartitionInstances group = new(_time);
        group.Start(_one, Names(6));
        await group.UntilCountsAsync(6);
        byte[] data = Encoding.ASCII.GetBytes(PartitionSet.Empty.Digest + new MemberNotes(IsFailing: true, StandsBy: true).Text);
        await using IPersistentNode frozen = _two.CreateGroup(Members).Join(PartitionMember.NewId(new('f', PartitionSet.DigestLength)), data);
        await frozen.WaitUntilPresentAsync();
        await using (await JoinAsync(Names(6), 'f'))
            await group.UntilCountsAsync(3);

        await _time.WaitForTimerAsync(AssignmentKeeper.ResumeWait);
        Assert.Equal(3, group.ShareOf(0));

        await _time.AdvanceUntilAsync(group.UntilCountsAsync(6), Step);
    }

    [Fact]
    public async Task A_crash_loop_returns_no_work_to_a_broken_instance_but_the_leave_of_an_old_member_does()
    {
        await using PartitionInstances group = new(_time);
        await using IPersistentNode old = await JoinAsync(Names(12), 'f');
        await _one.SyncAsync(Members);
        group.Start(_one, Names(12));
        group.Start(_two, Names(12));
        await _time.AdvanceUntilAsync(group.UntilCountsAsync(4, 4), Step);
        await JoinAndLeaveAsync(during: [3, 3], after: [4, 4]);
        await JoinAndLeaveAsync(during: [3, 3], after: [4, 4]);
        group.Throws = static index => index == 1;
        group.Break(1);
        await _time.AdvanceUntilAsync(RestartDelay, () => group.CountOf(StandsByFailing) == 1, "the second instance stands by");
        await _time.AdvanceUntilAsync(group.UntilCountsAsync(6), Step);

        await JoinAndLeaveAsync(during: [4], after: [6]);
        Assert.Equal(0, group.CountOf(StandbyEnded));

        await old.DisposeAsync();
        await group.UntilAsync(() => group.CountOf(StandbyEnded) == 1);

        async Task JoinAndLeaveAsync(int[] during, int[] after)
        {
            await using (await JoinAsync(Names(12), 'f'))
                await _time.AdvanceUntilAsync(group.UntilCountsAsync(during), Step);
            await _time.AdvanceUntilAsync(group.UntilCountsAsync(after), Step);
        }
    }

    [Fact]
    public async Task An_instance_whose_loops_all_report_failures_stands_by()
    {
        await using PartitionInstances group = new() { SecondWork = LoopAsync };
        group.Start(_one, Names(6));
        await group.UntilCountsAsync(6);
        group.Start(_two, Names(6), _time);
        await UntilAsync(static work => work.Partitioners is [{ Instances: [{ Partitions: 3 }, { Partitions: 3 }] }]);

        await _time.AdvanceUntilAsync(TimeSpan.FromMilliseconds(250), () => group.CountOf(StandsByFailing) == 1, "the instance stands by");

        await group.UntilCountsAsync(6);
        WorkReport standing = await UntilAsync(static work => work.Failures is [{ IsWholeInstance: true }], step: TimeSpan.FromMilliseconds(250));
        Assert.Equal("System.IO.IOException", standing.Failures[0].Failures[0].ExceptionType);

        async Task LoopAsync(Partition partition, CancellationToken token)
        {
            while (true)
            {
                partition.ReportFailure(new IOException());
                await Task.Delay(TimeSpan.FromSeconds(1), _time, token);
            }
        }
    }

    [Fact]
    public async Task A_crash_loop_is_reported_keeps_a_new_instance_waiting_and_ends_by_itself()
    {
        await using PartitionInstances group = new();
        group.Start(_one, Names(40), _time);
        await CrashAsync(group);
        await CrashAsync(group);
        await UntilAsync(static work => work.Partitioners is [{ CrashLoopSince: not null }]);
        group.Interrupted.Clear();

        var clock = new ObservedTimeProvider();
        await _two.SyncAsync(Members);
        group.Start(_two, Names(40), clock);
        await UntilAsync(static work => work.Partitioners[0].Instances.Any(static one => one.Standby == StandbyReason.CrashLoop));
        await clock.WaitForTimerAsync(StandbyMonitor.Interval);
        Assert.Empty(group.Interrupted);

        clock.Advance(StandbyRule.Probation);
        await clock.AdvanceUntilAsync(group.UntilCountsAsync(20, 20), TimeSpan.FromMilliseconds(100));
        _time.Advance(CrashLoopReport.Duration);
        await UntilAsync(static work => work.Partitioners is [{ CrashLoopSince: null }], step: StandbyMonitor.Interval);
        Assert.Equal(1, group.CountOf(CrashLoop));
    }

    [Fact]
    public async Task Members_that_leave_in_this_instances_outage_are_no_crash_loop()
    {
        var report = new CrashLoopReport(RecipeContext.Of(_one) with { Time = _time }, PartitionInstances.Path);
        bool Sees(params string[] ids) => report.Update(new([.. ids.Select(static id => KeyValuePair.Create(id, ""))], PartitionAssignment.None, 1));
        Sees("a");
        Sees("a", "b", "c");
        long session = _one.Session.Id;

        await Fixture.EndSessionAsync(_one);
        await RecipeFixture.UntilAsync(() => _one.Session.Id != session && _one.Session.Id != 0, "the client has a new session");

        Assert.Equal([false, false, false], [Sees("a", "b", "c"), Sees("a", "c"), Sees("a")]);
    }

    [Fact]
    public async Task After_a_quiet_minute_the_lowest_ID_owns_a_single_partition()
    {
        await using PartitionInstances group = new(_time);
        group.Start(_one, Names(1));
        await group.UntilCountsAsync(1);
        await using IPersistentNode highest = await JoinAsync(Names(1), 'f');
        await RecipeFixture.UntilAsync(async () => await _one.ExistsAsync(Assignment) is { DataLength: > 0 }, "the assignment is stored");
        await using IPersistentNode lowest = await JoinAsync(Names(1), '0');

        await _time.AdvanceUntilAsync(TimeSpan.FromSeconds(5), () => group.Owners.IsEmpty, "the first instance gives up the partition");
        Assert.Equal(["p0"], PartitionAssignment.Read((await _one.TryGetAsync(Assignment))!.Data)!.PartitionsOf(lowest.Path.Name));
        Assert.True(_time.GetUtcNow() - _time.Start >= Settling.Delay);
    }

    private async Task StartThreeUntilTheLastStandsByAsync(PartitionInstances group)
    {
        group.Throws = static index => index == 2;
        group.Start(_one, Names(40));
        group.Start(_two, Names(40));
        await _time.AdvanceUntilAsync(group.UntilCountsAsync(20, 20), Step);
        group.Start(await Fixture.ConnectAsync(), Names(40));
        await _time.AdvanceUntilAsync(RestartDelay, () => group.CountOf(StandsByFailing) == 1, "the third instance stands by");
        await _time.AdvanceUntilAsync(group.UntilCountsAsync(20, 20), Step);
    }

    private async Task CrashAsync(PartitionInstances group)
    {
        await group.UntilCountsAsync(40);
        await using (await JoinAsync(Names(40), 'f'))
            await group.UntilCountsAsync(20);
        await group.UntilCountsAsync(40);
    }

    /// <summary>Joins as a member that runs nothing. The digit decides whether its ID is the lowest or the highest.</summary>
    private async Task<IPersistentNode> JoinAsync(string[] names, char digit)
    {
        byte[] digest = Encoding.UTF8.GetBytes(new PartitionSet(names).Digest);
        IPersistentNode member = _two.CreateGroup(Members).Join(PartitionMember.NewId(new(digit, PartitionSet.DigestLength)), digest);
        await member.WaitUntilPresentAsync();
        return member;
    }

    private async Task<WorkReport> UntilAsync(Func<WorkReport, bool> condition, TimeSpan step = default)
    {
        WorkReport? work = null;
        await RecipeFixture.UntilAsync(
            async () =>
            {
                _time.Advance(step);
                work = (await RecipeInspector.ScanAsync(_one, "/", new() { IncludeWork = true })).Work;
                return condition(work);
            },
            "the scan shows it");
        return work!;
    }
}

public sealed class StandbyOnEmbeddedServerTests() : StandbyContract(new EmbeddedFixture());
