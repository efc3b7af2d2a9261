using System.Globalization;

namespace Coordination.Recipes;

/// <summary>Wording shared by all timeout messages.</summary>
internal static class TimeoutText
{
    public const string Invalid = "The timeout must be zero, positive or Timeout.InfiniteTimeSpan.";

    /// <summary>Returns the start of a timeout message.</summary>
    /// <param name="timeout">The time that elapsed.</param>
    /// <returns>For example, <c>Timed out after 1.5 s</c>.</returns>
    public static string After(TimeSpan timeout) =>
        string.Create(CultureInfo.InvariantCulture, $"Timed out after {timeout.TotalSeconds:0.###} s");
}
