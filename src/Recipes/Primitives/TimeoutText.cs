using System.Globalization;

namespace Coordination.Recipes;

internal static class TimeoutText
{
    public const string Invalid = "The timeout must be zero, positive or Timeout.InfiniteTimeSpan.";

    /// <summary>Returns the start of a timeout message, such as <c>Timed out after 1.5 s</c>.</summary>
    public static string After(TimeSpan timeout) =>
        string.Create(CultureInfo.InvariantCulture, $"Timed out after {timeout.TotalSeconds:0.###} s");
}
