using Coordination.Cli.Backups;

namespace Coordination.Cli.Tests.Backups;

/// <summary>Tests the formats of <c>--to</c>. The local time is 14:10, in a time zone that is UTC+1 in winter.</summary>
public sealed class RestorePointTextTests
{
    private static readonly DateTimeOffset Now = new(2026, 3, 1, 13, 10, 0, TimeSpan.Zero);

    private static readonly TimeZoneInfo Zone = TimeZoneInfo.CreateCustomTimeZone(
        "test", TimeSpan.FromHours(1), "test", "winter", "summer",
        [
            TimeZoneInfo.AdjustmentRule.CreateAdjustmentRule(
                DateTime.MinValue.Date, DateTime.MaxValue.Date, TimeSpan.FromHours(1),
                TimeZoneInfo.TransitionTime.CreateFixedDateRule(DateTime.MinValue.AddHours(2), 3, 29),
                TimeZoneInfo.TransitionTime.CreateFixedDateRule(DateTime.MinValue.AddHours(3), 10, 25)),
        ]);

    [Theory]
    [InlineData("0x20000004d", "0x20000004d")]
    [InlineData(" 0X20000004D\r\n", "0x20000004d")]
    [InlineData("20000004d", "0x20000004d")]
    [InlineData("8589934669", "0x20000004d")]
    [InlineData("2026-03-01T13:05:30Z", "2026-03-01T13:05:30.000Z")]
    [InlineData("2026-03-01t13:05:30.123456789z", "2026-03-01T13:05:30.123Z")]
    [InlineData("2026-03-01T13:05:30,5+00:00", "2026-03-01T13:05:30.500Z")]
    [InlineData("2026-03-01 08:05:30 -0500", "2026-03-01T13:05:30.000Z")]
    [InlineData("2026-03-01 18:35+05:30", "2026-03-01T13:05:00.000Z")]
    [InlineData("2026-03-01\u00a0 13:05:30 UTC", "2026-03-01T13:05:30.000Z")]
    [InlineData("'2026-03-01 14:05'", "2026-03-01T13:05:00.000Z")]
    [InlineData("2026/7/1 14:05:30", "2026-07-01T12:05:30.000Z")]
    [InlineData("20260301T130530Z", "2026-03-01T13:05:30.000Z")]
    [InlineData("2026-03-01", "2026-02-28T23:00:00.000Z")]
    [InlineData("14:05:30", "2026-03-01T13:05:30.000Z")]
    [InlineData("5m ago", "2026-03-01T13:05:00.000Z")]
    [InlineData("1 hour 30 Minutes ago", "2026-03-01T11:40:00.000Z")]
    [InlineData("2 days ago", "2026-02-27T13:10:00.000Z")]
    [InlineData("-90s", "2026-03-01T13:08:30.000Z")]
    public void A_restore_point_is_parsed_from_all_common_zxid_and_time_formats(string text, string expected) =>
        Assert.Equal(expected, RestorePointText.Parse(text, Now, Zone).ToString());

    [Theory]
    [InlineData("")]
    [InlineData("yesterday")]
    [InlineData("5m")]
    [InlineData("5d")]
    [InlineData("5 ago")]
    [InlineData("-5")]
    [InlineData("03/04/2026 14:05")]
    [InlineData("2026-13-01 14:05")]
    [InlineData("2026-03-01 25:00")]
    [InlineData("2026-10-25 02:30")]
    [InlineData("0xffffffffffffffff")]
    [InlineData("99999999999999999999")]
    public void An_ambiguous_or_invalid_restore_point_is_rejected(string text) =>
        Assert.Equal(ExitCodes.Usage, Assert.Throws<CliException>(() => RestorePointText.Parse(text, Now, Zone)).Code);

    [Theory]
    [InlineData("JST-9", "14:05", "TZ")]
    [InlineData("CET-1CEST,M3.5.0,M10.5.0/3", "2026-03-01 14:05", "TZ")]
    [InlineData("Asia/Tokio", "2026-03-01", "TZ")]
    [InlineData("JST-9", "14:05+09:00", "--subtree")]
    [InlineData("JST-9", "5m ago", "--subtree")]
    [InlineData("UTC0", "14:05", "--subtree")]
    public async Task A_local_time_is_refused_if_the_time_zone_variable_cannot_be_read(string zone, string time, string error)
    {
        await using var tool = new TestTool();
        tool.Variables["TZ"] = zone;

        // An accepted time leads to the next error, which is the missing target.
        (await tool.RunAsync("restore", "backup", "--to", time)).Expect(ExitCodes.Usage, error);
    }
}
