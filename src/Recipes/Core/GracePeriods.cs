using Microsoft.Extensions.Options;

namespace Coordination.Recipes;

/// <summary>The rules of the option <c>GracePeriod</c> of jobs and queue workers.</summary>
internal static class GracePeriods
{
    public static string? Violation(TimeSpan period) => period == Timeout.InfiniteTimeSpan || (period >= TimeSpan.Zero && period <= TimeSpan.FromDays(1))
        ? null
        : "GracePeriod must be between zero and one day, for example \"00:00:05\" for 5 s.";

    public static TimeSpan Resolve(TimeSpan configured, IServiceProvider services) =>
        configured == Timeout.InfiniteTimeSpan && ShutdownTimeoutOf(services) is var shutdown && shutdown != Timeout.InfiniteTimeSpan ? shutdown * 0.8 : configured;

    /// <summary>Reads <c>HostOptions</c> by name, because a reference to its package would force that version on every application.</summary>
    private static TimeSpan ShutdownTimeoutOf(IServiceProvider services)
    {
        const string HostOptions = "Microsoft.Extensions.Hosting.HostOptions, Microsoft.Extensions.Hosting";
        Type? service = Type.GetType($"Microsoft.Extensions.Options.IOptions`1[[{HostOptions}]], Microsoft.Extensions.Options");
        object? timeout = service is not null && services.GetService(service) is IOptions<object> options
            ? Type.GetType(HostOptions)?.GetProperty("ShutdownTimeout")?.GetValue(options.Value)
            : null;
        return timeout as TimeSpan? ?? TimeSpan.FromSeconds(30);
    }
}
