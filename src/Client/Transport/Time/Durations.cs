namespace Coordination.Client;

internal static class Durations
{
    public static TimeSpan Min(TimeSpan left, TimeSpan right) => left < right ? left : right;

    public static TimeSpan Min(TimeSpan left, TimeSpan? right) => right is { } value && value < left ? value : left;
}
