using System.Globalization;
using System.Text.RegularExpressions;
using Coordination.Protocol;
using Coordination.Server.Runtime.Backup;

namespace Coordination.Cli.Backups;

/// <summary>Parses the value of <c>--to</c>.</summary>
internal static partial class RestorePointText
{
    private const RegexOptions Options = RegexOptions.ExplicitCapture | RegexOptions.CultureInvariant;

    /// <summary>Parses a zxid, a time, or a duration before now. <paramref name="zone"/> applies to a time without a UTC offset.</summary>
    public static RestorePoint Parse(string text, DateTimeOffset now, TimeZoneInfo? zone)
    {
        string value = string.Join(' ', text.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries)).Trim('"', '\'').ToUpperInvariant();
        if (ParseNumber(value) is { } zxid)
            return new RestorePoint(new Zxid(zxid));

        return new RestorePoint(Time: (now - ParseAge(value)) ?? ParseTime(value, now, zone) ?? throw CliException.Usage(
            $"--to is '{text}', which is neither a zxid nor a time. Write 0x20000004d, 2026-03-01T14:05:00Z, '2026-03-01 14:05' or '5m ago'."));
    }

    /// <summary>The local time zone, or null if <c>TZ</c> is not a time zone file. .NET would silently read such a value as UTC.</summary>
    public static TimeZoneInfo? LocalZone(Terminal terminal) => terminal.Variable("TZ")?.TrimStart(':') switch
    {
        null => TimeZoneInfo.Local,
        "UTC" or "UTC0" or "Etc/UTC" => TimeZoneInfo.Utc,
        var name => File.Exists(Path.Combine(terminal.Variable("TZDIR") ?? "/usr/share/zoneinfo", name)) ? TimeZoneInfo.Local : null,
    };

    /// <summary>Parses a zxid or a fencing token: as hexadecimal if it starts with 0x or has letters, and otherwise as decimal.</summary>
    public static long? ParseNumber(string text)
    {
        ReadOnlySpan<char> digits = text.AsSpan().Trim();
        bool hasPrefix = digits.StartsWith("0x", StringComparison.OrdinalIgnoreCase);

        // A value such as 5d is ambiguous: it could be a hexadecimal zxid or five days.
        if (!hasPrefix && digits is [_, 'd' or 'D'] or [_, _, 'd' or 'D'])
            return null;

        NumberStyles style = hasPrefix || digits.ContainsAnyExceptInRange('0', '9') ? NumberStyles.AllowHexSpecifier : NumberStyles.None;
        return long.TryParse(hasPrefix ? digits[2..] : digits, style, CultureInfo.InvariantCulture, out long value) && value >= 0 ? value : null;
    }

    private static TimeSpan? ParseAge(string value)
    {
        string? age = value.EndsWith("AGO", StringComparison.Ordinal) ? value[..^3] : value.StartsWith('-') ? value[1..] : null;
        return age is null || !age.Any(char.IsLetter) ? null : Formats.ParseDuration(UnitWord().Replace(age, static word => word.Value[..1]));
    }

    /// <summary>Parses a time. A date must begin with the year, because 03/04 means different days in different countries.</summary>
    private static DateTimeOffset? ParseTime(string value, DateTimeOffset now, TimeZoneInfo? zone)
    {
        Match match = Time().Match(value);
        if (!match.Success || !(match.Groups["year"].Success || match.Groups["hour"].Success))
            return null;

        try
        {
            TimeSpan? offset = !match.Groups["zone"].Success ? null
                : new TimeSpan(Number("zoneHour"), Number("zoneMinute"), 0) * (match.Groups["sign"].Value == "-" ? -1 : 1);
            DateTime day = match.Groups["year"].Success
                ? new DateTime(Number("year"), Number("month"), Number("day"), 0, 0, 0, DateTimeKind.Unspecified)
                : now.ToOffset(offset ?? Local().GetUtcOffset(now)).Date;
            int milliseconds = int.Parse(match.Groups["fraction"].Value.PadRight(3, '0').AsSpan(0, 3), CultureInfo.InvariantCulture);
            DateTime time = day + new TimeOnly(Number("hour"), Number("minute"), Number("second"), milliseconds).ToTimeSpan();
            return offset is null && (Local().IsAmbiguousTime(time) || Local().IsInvalidTime(time))
                ? throw CliException.Usage($"The clocks change at {value} in the local time zone. Add the offset, such as +02:00, or use UTC with Z.")
                : new DateTimeOffset(time, offset ?? Local().GetUtcOffset(time));
        }
        catch (ArgumentException)
        {
            // A field is out of range, such as month 13.
            return null;
        }

        TimeZoneInfo Local() => zone ?? throw CliException.Usage(
            $"The variable TZ does not name an installed time zone, such as Asia/Tokyo. Add the offset to {value}, such as +09:00, or use UTC with Z.");

        int Number(string name) => match.Groups[name] is { Success: true } group ? int.Parse(group.ValueSpan, CultureInfo.InvariantCulture) : 0;
    }

    [GeneratedRegex("(?<![A-Z])(SECOND|SEC|MINUTE|MIN|HOUR|HR|DAY)S?(?![A-Z])", Options, matchTimeoutMilliseconds: 5000)]
    private static partial Regex UnitWord();

    [GeneratedRegex(
        """
        ^( (?<year>[0-9]{4}) ( [-/](?<month>[0-9]{1,2})[-/](?<day>[0-9]{1,2}) | (?<month>[0-9]{2})(?<day>[0-9]{2})(?=T) ) ([T_\ ]|$) )?
        ( ( (?<hour>[0-9]{1,2}):(?<minute>[0-9]{2})(:(?<second>[0-9]{2})([.,](?<fraction>[0-9]+))?)?
          | (?<=T)(?<hour>[0-9]{2})(?<minute>[0-9]{2})((?<second>[0-9]{2})([.,](?<fraction>[0-9]+))?)? )
          \ ?(?<zone> Z | UTC | GMT | (UTC|GMT)?(?<sign>[+-])(?<zoneHour>[0-9]{1,2})(:?(?<zoneMinute>[0-5][0-9]))? )? )?$
        """,
        Options | RegexOptions.IgnorePatternWhitespace,
        matchTimeoutMilliseconds: 5000)]
    private static partial Regex Time();
}
