using System.Globalization;

namespace Coordination.Recipes.Tests;

/// <summary>Tests cron schedules in the machine's time zones. Some of them, such as Europe/Dublin, have negative daylight saving.</summary>
public sealed class JobTimeZoneTests
{
    private static readonly DateTimeOffset Start = new(2027, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly DateTimeOffset End = Start.AddYears(1);

    [Theory]
    [InlineData("0 * * * *", "2027-03-27 23:30Z", "28 00:00, 28 01:00, 28 02:00")]
    [InlineData("30 1 * * *", "2027-03-27 00:00Z", "27 01:30, 28 01:00, 29 00:30")]
    [InlineData("30 1 * * *", "2027-10-30 00:00Z", "30 00:30, 31 00:30, 01 01:30")]
    [InlineData("0,30 1 * * *", "2027-10-30 23:00Z", "31 00:00, 31 00:30, 01 01:00")]
    [InlineData("0 30 1 * * *", "2027-10-31 01:10Z", "01 01:30, 02 01:30, 03 01:30")]
    [InlineData("30 0-1 * * *", "2027-10-31 00:00Z", "31 00:30, 31 01:30, 01 00:30")]
    [InlineData("30/45 1 * * *", "2027-10-31 00:00Z", "31 00:30, 31 01:30, 01 01:30")]
    [InlineData("*/45 1 31 10 *", "2027-10-31 00:30Z", "31 00:45, 31 01:00, 31 01:45")]
    [InlineData("@hourly", "2027-10-30 23:30Z", "31 00:00, 31 01:00, 31 02:00")]
    public void Dublin_has_the_schedule_of_London(string cron, string from, string expected) => Assert.All(["Europe/London", "Europe/Dublin"], id =>
    {
        JobSchedule schedule = JobSchedule.Parse(cron) with { Zone = TimeZoneIds.Find(id) };
        DateTimeOffset[] times = [.. RunsAfter(schedule, DateTimeOffset.Parse(from, CultureInfo.InvariantCulture)).Take(3)];

        Assert.Equal(expected, string.Join(", ", times.Select(static time => time.ToString("dd HH:mm", CultureInfo.InvariantCulture))));
        Assert.Equal(times[1], schedule.Latest(times[0], times[2].AddTicks(-1)));
    });

    [Theory]
    [InlineData("0 0 * * *")]
    [InlineData("30 1 * * *")]
    [InlineData("30 2 * * *")]
    public void A_daily_job_runs_once_on_every_day_of_a_year_in_every_zone(string cron) => Assert.All(TimeZoneInfo.GetSystemTimeZones(), zone =>
    {
        JobSchedule schedule = JobSchedule.Parse(cron) with { Zone = zone };
        int[] days = [.. RunsAfter(schedule, Start).Take(366).Select(run => DateOnly.FromDateTime(TimeZoneInfo.ConvertTime(run, zone).DateTime).DayNumber)];

        Assert.True(days.SequenceEqual(Enumerable.Range(days[0], 366)), zone.Id);
    });

    [Theory]
    [InlineData("0 * * * *", 30, 60)]
    [InlineData("*/15 * * * *", 15, 15)]
    public void A_frequent_job_keeps_its_pace_through_every_change_of_a_year_in_every_zone(string cron, int leastMinutes, int usualMinutes) =>
        Assert.All(TimeZoneInfo.GetSystemTimeZones(), zone =>
        {
            JobSchedule schedule = JobSchedule.Parse(cron) with { Zone = zone };
            foreach (DateTimeOffset day in DaysOfChange(zone))
            {
                // Lord Howe Island moves its clock by half an hour.
                double shift = Math.Abs((zone.GetUtcOffset(day.AddDays(1)) - zone.GetUtcOffset(day)).TotalMinutes);
                DateTimeOffset[] runs = [.. RunsAfter(schedule, day.AddHours(-3)).TakeWhile(run => run < day.AddHours(27))];
                foreach ((DateTimeOffset earlier, DateTimeOffset later) in runs.Zip(runs.Skip(1)))
                    Assert.InRange((later - earlier).TotalMinutes, leastMinutes, usualMinutes + (shift % usualMinutes));
                Assert.InRange(runs[^1], day.AddHours(25), day.AddHours(27));
            }
        });

    [Theory]
    [InlineData("America/Los_Angeles")]
    [InlineData("Pacific/Auckland")]
    public void The_ends_of_the_calendar_are_valid_input(string id)
    {
        JobSchedule schedule = JobSchedule.Parse("0 2 * * *") with { Zone = TimeZoneIds.Find(id) };

        Assert.NotNull(schedule.After(DateTimeOffset.MinValue));
        Assert.Null(schedule.After(DateTimeOffset.MaxValue.AddHours(-1)));
    }

    private static IEnumerable<DateTimeOffset> DaysOfChange(TimeZoneInfo zone) => Enumerable.Range(0, (End - Start).Days)
        .Select(static day => Start.AddDays(day))
        .Where(day => zone.GetUtcOffset(day) != zone.GetUtcOffset(day.AddDays(1)));

    private static IEnumerable<DateTimeOffset> RunsAfter(JobSchedule schedule, DateTimeOffset time)
    {
        while (schedule.After(time) is { } next)
        {
            if (next <= time)
                Assert.Fail($"In {schedule.Zone.Id}, the run after {time:u} is {next:u}.");
            yield return next;
            time = next;
        }
    }
}
