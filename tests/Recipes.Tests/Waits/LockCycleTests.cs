using System.Text;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes.Doctor;
using Coordination.Recipes.Inspection;

namespace Coordination.Recipes.Tests;

/// <summary>The cycles that an operator sees in a scan.</summary>
public sealed class LockCycleTests
{
    private static readonly DateTimeOffset Late = DateTimeOffset.UnixEpoch.AddSeconds(11);

    [Fact]
    public void Each_cycle_is_found_once_without_the_waiters_that_only_lead_to_it()
    {
        List<LockCycle> cycles = LockCycle.FindAll(Scan((0, 1), (1, 2), (2, 1), (3, 3), (4, 5), (4, 6), (6, 4), (7, 1)), Late);

        Assert.Equal(
            [
                "caller-1 holds /app/1 and waits for /app/2; caller-2 holds /app/2 and waits for /app/1",
                "caller-3 holds /app/3 and waits for it again",
                "caller-4 holds /app/4 and waits for /app/6; caller-6 holds /app/6 and waits for /app/4",
            ],
            cycles.Select(static cycle => cycle.Text));
    }

    [Fact]
    public void A_young_cycle_and_locks_in_one_order_are_not_reported()
    {
        Assert.Empty(LockCycle.FindAll(Scan((1, 2), (2, 1)), DateTimeOffset.UnixEpoch + LockCycle.LongWait));
        Assert.Empty(LockCycle.FindAll(Scan((1, 2), (1, 3), (2, 4), (3, 4)), Late));
    }

    [Theory]
    [InlineData(60, "Note")]
    [InlineData(61, "Warning")]
    public void A_cycle_becomes_a_warning_after_a_minute(int seconds, string severity) => Assert.Equal(
        severity, Assert.Single(DeadlockFindings.Check(Scan((1, 2), (2, 1)), DateTimeOffset.UnixEpoch.AddSeconds(seconds))).Severity.ToString());

    [Fact]
    public void A_cycle_is_as_old_as_its_last_waiter_and_a_young_one_does_not_hide_a_lasting_one()
    {
        List<LockDescription> locks = [.. Scan((1, 2), (2, 1), (1, 3), (3, 1), (4, 5), (5, 4)).Select(static queue => queue with
        {
            Contenders = [.. queue.Contenders.Select(static one => one.Identity is "caller-2" or "caller-5" ? one with { Since = Late } : one)],
        })];

        Assert.Equal(
            ["Warning /app/1 /app/3", "Note /app/4 /app/5"],
            DeadlockFindings.Check(locks, DateTimeOffset.UnixEpoch.AddSeconds(61)).Select(static cycle => $"{cycle.Severity} {string.Join(' ', cycle.Paths)}"));
    }

    [Fact]
    public void A_very_long_cycle_has_a_short_text()
    {
        const int Length = 20_000;

        LockCycle cycle = Assert.Single(LockCycle.FindAll(Scan([.. Enumerable.Range(0, Length).Select(static i => (i, (i + 1) % Length))]), Late));

        Assert.Equal(Length, cycle.Locks.Count);
        Assert.EndsWith("; and 19990 more", cycle.Text, StringComparison.Ordinal);
    }

    /// <summary>Caller N holds lock N. The callers name their locks under a chroot that the scan does not have.</summary>
    private static List<LockDescription> Scan(params (int Held, int Awaited)[] waits) => QueueRecognition.Describe(
    [
        .. waits.SelectMany(static wait => (int[])[wait.Held, wait.Awaited]).Distinct()
            .Select(static n => Contender(n, caller: n, sequence: 0, token: n + 1, "")),
        .. waits.Select(static (wait, i) => Contender(
            wait.Awaited, wait.Held, i + 1, 100_000 + i, FormattableString.Invariant($" _c_holds=/{wait.Held}@{wait.Held + 1}"))),
    ]);

    private static Znode Contender(int name, int caller, int sequence, long token, string note) => new(
        FormattableString.Invariant($"/app/{name}/_c_x-lock-{sequence:D10}"),
        Encoding.UTF8.GetBytes(FormattableString.Invariant($"caller-{caller}{note}")),
        default(ZnodeStat) with { Czxid = token, EphemeralOwner = caller + 1 });
}
