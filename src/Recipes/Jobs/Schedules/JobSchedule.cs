using Cronos;

namespace Coordination.Recipes;

/// <summary>The times when a job is due (its occurrences): a cron expression, or the multiples of a period since the Unix epoch.</summary>
internal sealed record JobSchedule
{
    private const string Manual = "@manual";

    private readonly CronExpression? _cron;
    private readonly TimeSpan _period;

    private JobSchedule(string text, CronExpression? cron, TimeSpan period) => (Text, _cron, _period) = (text, cron, period);

    public string Text { get; }

    public TimeZoneInfo Zone { get; init; } = TimeZoneInfo.Utc;

    public string? ZoneId => _cron is null ? null : Zone.Id;

    /// <summary>Whether the job has no occurrences, and runs only when it is triggered.</summary>
    public bool IsManual => _cron is null && _period == TimeSpan.Zero;

    /// <summary>Whether a time field has <c>*</c>, a range or a step. Such a job also runs when the clock shows a time again.</summary>
    private bool RunsInRepeatedHour => Text.StartsWith('@')
        ? Text.ToUpperInvariant() is "@HOURLY" or "@EVERY_MINUTE" or "@EVERY_SECOND"
        : Text.Split(' ')[..^3].Any(static time => time.AsSpan().ContainsAny("*?-/"));

    public static JobSchedule Parse(string cronExpression)
    {
        // This check comes first, because Cronos would blame the wrong field of another scheduler's expression.
        string[] fields = FieldsOf(cronExpression);
        string text = string.Join(' ', fields);
        return fields.Length is 5 or 6 && CronDialects.AmbiguityOf(text) is { } meanings
            ? throw new ArgumentException(OneLine($"The cron expression '{text}' is ambiguous: {meanings}"), nameof(cronExpression))
            : ParseStored(text);
    }

    /// <summary>Also accepts the ambiguous expressions that earlier releases stored, and ran with 1 as Monday and the second first.</summary>
    public static JobSchedule ParseStored(string cronExpression)
    {
        string[] fields = FieldsOf(cronExpression);
        string text = string.Join(' ', fields);
        const string Advice = "Write five fields (minute, hour, day, month, weekday) such as \"0 2 * * *\", or six with the second first.";
        if (fields is not ([['@', ..]] or { Length: 5 or 6 }))
            throw new ArgumentException(OneLine($"'{text}' is not a cron expression. {Advice}"), nameof(cronExpression));

        // Hangfire's Cron.Never is 31 February.
        if (text.ToUpperInvariant().Split(' ') is ["@MANUAL"] or [.., "31", "2" or "02" or "FEB", _])
            return new(Manual, cron: null, TimeSpan.Zero);

        try
        {
            var schedule = new JobSchedule(
                text, CronExpression.Parse(text, fields.Length == 6 ? CronFormat.IncludeSeconds : CronFormat.Standard), TimeSpan.Zero);
            return schedule.After(DateTimeOffset.UnixEpoch) is null
                ? throw new ArgumentException(
                    OneLine($"The cron expression '{text}' matches no date. For a job that only runs when triggered, write \"{Manual}\"."),
                    nameof(cronExpression))
                : schedule;
        }
        catch (Exception e) when (e is FormatException or MissingSeedException)
        {
            string reason = e is FormatException ? e.Message : "H is not supported.";
            throw new ArgumentException(OneLine($"'{text}' is not a valid cron expression. {reason} {Advice}"), nameof(cronExpression), e);
        }
    }

    public static JobSchedule Every(TimeSpan period) => period >= TimeSpan.FromSeconds(1) && period <= TimeSpan.FromDays(366)
        ? new($"every {period:c}", cron: null, period)
        : throw new ArgumentOutOfRangeException(nameof(period), period, "The period of a job must be between 1 second and 366 days.");

    /// <summary>Returns the first occurrence after a time, or null if there is none.</summary>
    public DateTimeOffset? After(DateTimeOffset time)
    {
        if (IsManual)
            return null;
        if (_cron is null)
            return time.ToUniversalTime().AddTicks(_period.Ticks - ((time - DateTimeOffset.UnixEpoch).Ticks % _period.Ticks));
        return new ZonedCron(_cron, Zone, RunsInRepeatedHour).After(time);
    }

    /// <summary>
    /// Returns the latest occurrence between <paramref name="first"/> and <paramref name="now"/>. <paramref name="first"/> must itself be
    /// an occurrence.
    /// </summary>
    /// <remarks>This is a binary search with <see cref="After"/>, so that both agree on a time that daylight saving skips or repeats.</remarks>
    public DateTimeOffset Latest(DateTimeOffset first, DateTimeOffset now)
    {
        DateTimeOffset latest = first;
        DateTimeOffset limit = now;
        while (After(latest) is { } next && next <= limit)
        {
            DateTimeOffset middle = next.AddTicks((limit - next).Ticks / 2);
            (latest, limit) = After(middle) is { } later && later <= limit ? (later, limit) : (next, middle);
        }

        return latest;
    }

    private static string[] FieldsOf(string cronExpression)
    {
        ArgumentNullException.ThrowIfNull(cronExpression);
        return cronExpression.Split(default(char[]), StringSplitOptions.RemoveEmptyEntries);
    }
}
