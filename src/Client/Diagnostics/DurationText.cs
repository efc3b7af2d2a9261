using System.Globalization;

namespace Coordination.Client;

internal static class DurationText
{
    /// <summary>Formats a duration with a unit, such as <c>50 ms</c> or <c>1.5 s</c>.</summary>
    public static string Of(TimeSpan value) => Math.Abs(value.TotalSeconds) switch
    {
        > 0 and < 1 => string.Create(CultureInfo.InvariantCulture, $"{value.TotalMilliseconds:0.####} ms"),
        > TimeSpan.SecondsPerDay => string.Create(CultureInfo.InvariantCulture, $"{value.TotalDays:0.#####} days"),
        _ => string.Create(CultureInfo.InvariantCulture, $"{value.TotalSeconds:0.###} s"),
    };
}
