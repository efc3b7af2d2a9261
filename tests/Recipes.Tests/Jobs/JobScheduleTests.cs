using System.Globalization;
using Microsoft.Extensions.DependencyInjection;

namespace Coordination.Recipes.Tests;

public sealed class JobScheduleTests
{
    // Defines Berlin's time zone here, so that the tests do not depend on the machine's time zone database.
    private static readonly TimeZoneInfo Berlin = TimeZoneInfo.CreateCustomTimeZone("Berlin", TimeSpan.FromHours(1), "Berlin", "CET", "CEST",
    [
        TimeZoneInfo.AdjustmentRule.CreateAdjustmentRule(
            DateTime.MinValue.Date,
            DateTime.MaxValue.Date,
            TimeSpan.FromHours(1),
            TimeZoneInfo.TransitionTime.CreateFloatingDateRule(DateTime.MinValue.AddHours(2), 3, 5, DayOfWeek.Sunday),
            TimeZoneInfo.TransitionTime.CreateFloatingDateRule(DateTime.MinValue.AddHours(3), 10, 5, DayOfWeek.Sunday)),
    ]);

    [Theory]
    [InlineData("30 2 * * *", "2027-03-27 00:00Z", "27 01:30, 28 01:00, 29 00:30")]
    [InlineData("30 2 * * *", "2027-10-30 00:00Z", "30 00:30, 31 00:30, 01 01:30")]
    [InlineData("30 * * * *", "2027-03-28 00:00Z", "28 00:30, 28 01:30, 28 02:30")]
    [InlineData("1 * * * *", "2027-03-28 00:00Z", "28 00:01, 28 01:01, 28 02:01")]
    [InlineData("0 * * * *", "2027-03-27 23:30Z", "28 00:00, 28 01:00, 28 02:00")]
    [InlineData("5,35 * * * *", "2027-03-28 00:30Z", "28 00:35, 28 01:05, 28 01:35")]
    [InlineData("30 */2 * * *", "2027-03-28 00:00Z", "28 01:00, 28 02:30, 28 04:30")]
    [InlineData("30 * * * *", "2027-10-31 00:00Z", "31 00:30, 31 01:30, 31 02:30")]
    public void A_daylight_saving_time_change_neither_skips_nor_repeats_a_scheduled_run(string cron, string from, string expected)
    {
        JobSchedule schedule = JobSchedule.Parse(cron) with { Zone = Berlin };
        List<DateTimeOffset> times = [schedule.After(DateTimeOffset.Parse(from, CultureInfo.InvariantCulture))!.Value];
        while (times.Count < 3)
            times.Add(schedule.After(times[^1])!.Value);

        Assert.Equal(expected, string.Join(", ", times.Select(static time => $"{time:dd HH:mm}")));
        for (DateTimeOffset now = times[0]; now <= times[^1]; now = now.AddSeconds(449.5))
            Assert.Equal(times.Last(time => time <= now), schedule.Latest(times[0], now));
    }

    [Fact]
    public void The_latest_of_a_billion_missed_occurrences_is_found()
    {
        DateTimeOffset last = DateTimeOffset.UnixEpoch.AddSeconds(1_000_000_000);

        Assert.Equal(last, JobSchedule.Parse("* * * * * *").Latest(DateTimeOffset.UnixEpoch, last.AddMilliseconds(999)));
        Assert.Equal(last, JobSchedule.Every(TimeSpan.FromSeconds(1)).Latest(DateTimeOffset.UnixEpoch, last));
    }

    [Theory]
    [InlineData(" 0\t2  * * *\r\n")]
    [InlineData("0\u00a02 * * *")]
    public void White_space_does_not_change_a_schedule(string cron) => Assert.Equal("0 2 * * *", JobSchedule.Parse(cron).Text);

    [Theory]
    [InlineData("0 0 2 ? * MON", "0 0 2 * * 1")]
    [InlineData("0 0 2 ? * FRI#3", "0 0 2 * * 5#3")]
    [InlineData("0 0 2 ? * FRIL", "0 0 2 * * 5L")]
    [InlineData("0 0 2 ? * */2", "0 0 2 * * 0,2,4,6")]
    [InlineData("0 0 2 2 * ?", "0 0 2 2 * *")]
    [InlineData("0 0 2 * * ?", "0 0 2 * * *")]
    [InlineData("0 2 * * ?", "0 2 * * *")]
    [InlineData("0 2 ? * MON", "0 2 * * 1")]
    public void A_question_mark_without_a_numeric_weekday_means_any_day(string cron, string same) =>
        Assert.Equal(JobSchedule.Parse(same).After(DateTimeOffset.UnixEpoch), JobSchedule.Parse(cron).After(DateTimeOffset.UnixEpoch));

    [Theory]
    [InlineData("0 2 * * ? *", "minute 2 and hour *", "minute 0 and hour 2", "'0 2 * * ?'")]
    [InlineData("30 4 1 * ? *", "minute 4 and hour 1", "minute 30 and hour 4", "'30 4 1 * ?'")]
    [InlineData("0/15 * ? * * *", "minute * and hour ?", "minute 0/15 and hour *", "'0/15 * ? * *'")]
    [InlineData("0 2 ? * 2-6 *", "minute 2 and hour ?", "minute 0 and hour 2", "'0 2 ? * 2-6'")]
    [InlineData("0 2 ? * MON *", "minute 2 and hour ?", "minute 0 and hour 2", "'0 2 ? * MON'")]
    [InlineData("0  2 * * ? 2030", "minute 2 and hour *", "minute 0 and hour 2", "'0 2 * * ?'")]
    public void Six_fields_that_may_end_with_a_year_are_rejected_with_both_meanings(string cron, string here, string there, string remedy)
    {
        string message = Assert.Throws<ArgumentException>(() => JobSchedule.Parse(cron)).Message;

        Assert.All([here, "EventBridge", there, remedy], part => Assert.Contains(part, message, StringComparison.Ordinal));
    }

    [Fact]
    public void A_stored_schedule_that_may_end_with_a_year_keeps_its_meaning() =>
        Assert.Equal(DateTimeOffset.UnixEpoch.AddMinutes(2), JobSchedule.ParseStored("0 2 * * ? *").After(DateTimeOffset.UnixEpoch));

    [Fact]
    public void A_stored_schedule_with_an_ambiguous_weekday_keeps_its_meaning()
    {
        var tuesday = new DateTimeOffset(2027, 1, 5, 2, 0, 0, TimeSpan.Zero);
        DateTimeOffset now = tuesday.AddDays(1);
        JobRecord record = new JobRules(JobSchedule.Parse("@yearly"), skipsMissedRuns: false, "a").Create(now) with { Schedule = "0 0 2 ? * 2" };

        Assert.Single(JobRequests.Rerun(record, tuesday, now).Attempts.Pending);
        Assert.Contains(
            "not a past occurrence",
            Assert.Throws<ArgumentException>(() => JobRequests.Rerun(record, tuesday.AddDays(-1), now)).Message,
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("report", "", "five fields")]
    [InlineData("report", "0 2 * *", "five fields")]
    [InlineData("report", "00:05:00", "five fields")]
    [InlineData("report", "0 0 2 * * ? 2030", "five fields")]
    [InlineData("report", "0 24 * * *", "Hours")]
    [InlineData("report", "@reboot", "five fields")]
    [InlineData("report", "H 2 * * *", "H is not supported")]
    [InlineData("report", "0 0 30 2 *", "matches no date")]
    [InlineData("report", "0 0 2 ? * 2", "MON")]
    [InlineData("report", "0 2 ? * 2-6", "MON")]
    [InlineData("report", "0 0 2 ? * 6#3", "MON")]
    [InlineData("report", "0 0 2 ? * 6L", "MON")]
    [InlineData("report", "0 0 2 ? * MON,3/2", "MON")]
    [InlineData("/jobs/report", "@daily", "slash")]
    [InlineData("report ", "@daily", "white space")]
    [InlineData("..", "@daily", "not a valid job name")]
    [InlineData("taken", "@daily", "already registered")]
    public void An_invalid_job_name_or_cron_expression_is_rejected_at_registration(string name, string cron, string reason)
    {
        ICoordinationBuilder builder = new ServiceCollection().AddCoordination("127.0.0.1:1").AddScheduledJob("taken", "@daily", Nothing);

        Assert.Contains(reason, Assert.Throws<ArgumentException>(() => builder.AddScheduledJob(name, cron, Nothing)).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(-1)]
    [InlineData(999)]
    public void A_period_under_a_second_is_rejected(int milliseconds) =>
        Assert.Throws<ArgumentOutOfRangeException>(() => JobSchedule.Every(TimeSpan.FromMilliseconds(milliseconds)));

    [Fact]
    public void An_occurrence_is_not_repeated_after_the_servers_clock_is_set_back()
    {
        var rules = new JobRules(JobSchedule.Parse("@hourly"), skipsMissedRuns: false, "a");
        DateTimeOffset start = DateTimeOffset.UnixEpoch;
        JobRecord record = rules.Advance(rules.Create(start), start.AddHours(1), fencingToken: 1);
        JobRecord resumed = record.WithEndedRun(record.Runs[0] with { Outcome = ScheduledJobOutcome.Succeeded }) with { Next = null };

        Assert.Equal(start.AddHours(2), rules.Advance(resumed, start, fencingToken: 2).Next);
    }

    private static Task Nothing(ScheduledJobContext context, CancellationToken cancellationToken) => Task.CompletedTask;
}
