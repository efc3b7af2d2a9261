namespace Coordination.Recipes.Tests;

internal static class TimeZoneIds
{
    private static readonly Dictionary<string, string> Windows = new(StringComparer.Ordinal)
    {
        ["America/Los_Angeles"] = "Pacific Standard Time",
        ["Europe/Berlin"] = "W. Europe Standard Time",
        ["Europe/Dublin"] = "GMT Standard Time",
        ["Europe/London"] = "GMT Standard Time",
        ["Pacific/Auckland"] = "New Zealand Standard Time",
    };

    /// <summary>Returns this system's ID for an IANA time zone. On Windows, .NET needs ICU to convert it, and the tests run without ICU.</summary>
    public static string Of(string iana) => OperatingSystem.IsWindows() ? Windows[iana] : iana;

    public static TimeZoneInfo Find(string iana) => TimeZoneInfo.FindSystemTimeZoneById(Of(iana));
}
