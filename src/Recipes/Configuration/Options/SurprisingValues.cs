namespace Coordination.Recipes;

/// <summary>Recognizes text that .NET converts without an error, but not to what its writer probably means.</summary>
internal static class SurprisingValues
{
    /// <returns>The rest of a sentence that starts with the key, or null. It never contains the value.</returns>
    public static string? Explain(string text, object? converted) => converted switch
    {
        TimeSpan { Days: not 0 } when !NamesDays(text) => "is read as a number of days. Write a duration as hh:mm:ss or d.hh:mm:ss.",
        Enum member when !IsNamed(member) => $"is not a member of {member.GetType().Name}.",
        Enum member when text.Contains(',') && !member.GetType().IsDefined(typeof(FlagsAttribute), inherit: false) =>
            $"lists several members of {member.GetType().Name}, but can hold only one.",
        double number when !double.IsFinite(number) && text.Any(char.IsAsciiDigit) => "is too large, and is read as infinity.",
        float number when !float.IsFinite(number) && text.Any(char.IsAsciiDigit) => "is too large, and is read as infinity.",
        DateTime or DateTimeOffset or DateOnly when StartsWithDayOrMonth(text) => "is read with the month first. Write a date as yyyy-MM-dd.",
        Uri when LacksScheme(text) => "is not read as a host's address. Start it with a scheme, such as https://.",
        string when text.EndsWith('\n') && !text.TrimEnd().Contains('\n') => "ends with a line break, which is part of the value.",
        string when text is ['"', .. var inner, '"'] && !inner.Contains('"') => "is in quotation marks, which are part of the value.",
        _ => null,
    };

    /// <summary>.NET also reads <c>30</c> and <c>30:00:00</c> as days.</summary>
    private static bool NamesDays(string text) => text.Split(':') is var parts && (parts.Length == 4 || parts[0].Contains('.'));

    private static bool IsNamed(Enum member) => member.ToString()[0] is var first && (char.IsLetter(first) || first == '_');

    private static bool StartsWithDayOrMonth(string text) =>
        text.Trim().Split('/', '.', '-') is [{ Length: <= 2 }, { Length: <= 2 }, _, ..];

    private static bool LacksScheme(string text) => text.Split('/')[0].Split(':') switch
    {
        [_, [_, ..] port] => port.All(char.IsAsciiDigit),
        [var host] => host.Trim('.').Contains('.'),
        _ => false,
    };
}
