using System.Globalization;
using System.Reflection;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Coordination.Recipes;

/// <summary>Logs when each job runs next, and warns about schedules and options that do not do what they seem to.</summary>
internal sealed class JobSettingsReporter(IEnumerable<JobRegistration> jobs, IServiceProvider services) : IHostedService, IDisposable
{
    private readonly ILogger _logger = services.RecipesLog();
    private IDisposable? _changes;

    public Task StartAsync(CancellationToken cancellationToken)
    {
        foreach (JobRegistration job in jobs)
            ReportSchedule(job);

        string[] names = [.. jobs.Select(static job => job.Name)];
        foreach (string unused in ConfiguredNames().OfType<string>().Except(names, StringComparer.Ordinal))
            _logger.JobOptionsUnused(unused, string.Join(", ", names));

        _changes = services.GetRequiredService<IOptionsMonitor<ScheduledJobOptions>>().OnChange(ReportChanges);
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public void Dispose() => _changes?.Dispose();

    private static IEnumerable<string> RunsAfter(JobSchedule schedule, DateTimeOffset time)
    {
        while (schedule.After(time) is { } next)
        {
            yield return TimeZoneInfo.ConvertTime(next, schedule.Zone).ToString("ddd yyyy-MM-dd HH:mm:ss zzz", CultureInfo.InvariantCulture);
            time = next;
        }
    }

    private void ReportSchedule(JobRegistration job)
    {
        JobSchedule schedule = job.Schedule;
        TimeProvider clock = job.Options.TimeProvider ?? services.Recipes(job.ClientKey).Time;
        string[] runs = [.. RunsAfter(schedule, clock.GetUtcNow()).Take(3)];
        _logger.JobScheduleRead(job.Name, schedule.Text, schedule.ZoneId ?? "UTC", runs is [var next, ..] ? next : "when it is triggered");
        if (schedule.IsManual)
            return;

        if (CronDialects.DifferenceOf(schedule.Text) is { } difference)
            _logger.JobDialectDiffers(schedule.Text, job.Name, difference, string.Join(", ", runs));
        if (schedule.ZoneId is null && !schedule.Zone.HasSameRules(TimeZoneInfo.Utc))
            _logger.JobTimeZoneIgnored(job.Name, schedule.Zone.Id);
    }

    /// <returns>The names that the application has configured options for. Null stands for all names, or for one that is not known.</returns>
    private IEnumerable<string?> ConfiguredNames()
    {
        foreach (IConfigureOptions<ScheduledJobOptions> step in services.GetServices<IConfigureOptions<ScheduledJobOptions>>())
        {
            yield return step switch
            {
                ConfigureNamedOptions<ScheduledJobOptions> named => named.Name,
                ConfigureNamedOptions<ScheduledJobOptions, IConfiguration> bound => bound.Name,
                IConfigureNamedOptions<ScheduledJobOptions> => null,
                _ => Options.DefaultName,
            };
        }

        foreach (IPostConfigureOptions<ScheduledJobOptions> step in services.GetServices<IPostConfigureOptions<ScheduledJobOptions>>())
            yield return (step as PostConfigureOptions<ScheduledJobOptions>)?.Name;
    }

    private void ReportChanges(ScheduledJobOptions options, string? name)
    {
        if (jobs.FirstOrDefault(job => job.Name == name) is not { } changed)
            return;

        foreach (PropertyInfo option in typeof(ScheduledJobOptions).GetProperties())
        {
            bool isSetting = option.PropertyType.IsValueType || option.PropertyType == typeof(string);
            if (isSetting && !Equals(option.GetValue(options), option.GetValue(changed.Options)))
                _logger.JobOptionChanged(option.Name, changed.Name);
        }
    }
}
