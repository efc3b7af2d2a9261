namespace Coordination.Recipes;

/// <summary>Recognizes cron expressions that were probably written for a scheduler that reads them differently.</summary>
internal static class CronDialects
{
    /// <returns>The meanings of an expression that has several, and how to choose one, or null.</returns>
    public static string? AmbiguityOf(string expression) => expression.Split(' ') switch
    {
        // Amazon EventBridge requires ? as the day or the weekday. Here, those fields are the hour and the month.
        [var first, var second, var third, _, var fifth, _] fields when third is "?" || fifth is "?" =>
            $"six fields begin with the second here (minute {second} and hour {third}), but end with the year in Amazon EventBridge "
            + $"(minute {first} and hour {second}). For the first meaning, replace '?' with '*'. "
            + $"For the second, remove the year: '{string.Join(' ', fields[..5])}'.",

        // Quartz and Spring both write a number beside ?, but number the weekdays differently.
        [.., "?", _, var weekdays] when HasNumberedDay(weekdays) =>
            "weekday 2 is MON in Quartz, but TUE in Spring and Unix cron. Beside '?', write weekdays as names, such as MON, MON-FRI or FRI#3.",
        _ => null,
    };

    /// <returns>The difference and how to avoid it, or null.</returns>
    public static string? DifferenceOf(string expression) => expression.Split(' ') switch
    {
        [.., var days, _, var weekdays] when IsRestricted(days) && IsRestricted(weekdays) =>
            "A date must match both the day and the weekday here, but only one of them in Unix cron. For that, register two jobs.",
        _ => null,
    };

    // A number after # or / is a count, not a day.
    private static bool HasNumberedDay(string weekdays) => weekdays.Split(',').Any(static item => item.Split(['#', '/'])[0].Any(char.IsAsciiDigit));

    private static bool IsRestricted(string field) => field[0] is not ('*' or '?');
}
