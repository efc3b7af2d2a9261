namespace Coordination.Recipes;

/// <summary>Recognizes valid cron expressions that were probably written for a scheduler that reads them differently.</summary>
internal static class CronDialects
{
    /// <summary>Whether a weekday is a number beside <c>?</c>. Quartz and Spring both write that, but number the weekdays differently.</summary>
    public static bool HasAmbiguousWeekday(string expression) => expression.Split(' ') is [.., "?", _, var weekdays] && HasNumberedDay(weekdays);

    /// <returns>The difference and how to avoid it, or null.</returns>
    public static string? DifferenceOf(string expression) => expression.Split(' ') switch
    {
        [_, _, "?", _, _, _] or [_, _, _, _, "?", _] =>
            "Six fields begin with the second here, but end with the year in Amazon EventBridge. Remove the year.",
        [.., var days, _, var weekdays] when IsRestricted(days) && IsRestricted(weekdays) =>
            "A date must match both the day and the weekday here, but only one of them in Unix cron. For that, register two jobs.",
        _ => null,
    };

    // A number after # or / is a count, not a day.
    private static bool HasNumberedDay(string weekdays) => weekdays.Split(',').Any(static item => item.Split(['#', '/'])[0].Any(char.IsAsciiDigit));

    private static bool IsRestricted(string field) => field[0] is not ('*' or '?');
}
