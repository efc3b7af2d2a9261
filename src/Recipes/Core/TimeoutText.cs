using System.Globalization;

namespace Coordination.Recipes;

internal static class TimeoutText
{
    public const string Invalid = "The timeout must be zero, positive or Timeout.InfiniteTimeSpan.";

    public static string After(TimeSpan timeout) =>
        string.Create(CultureInfo.InvariantCulture, $"Timed out after {timeout.TotalSeconds:0.###} s");
}
