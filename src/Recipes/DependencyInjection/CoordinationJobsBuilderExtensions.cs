using System.Diagnostics.CodeAnalysis;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Provides extension methods that add scheduled jobs to an <see cref="ICoordinationBuilder"/>.</summary>
public static class CoordinationJobsBuilderExtensions
{
    /// <summary>Registers a job that one instance runs at each occurrence of a cron expression.</summary>
    /// <remarks>An occurrence runs at least once: after a crash or a lost session, it is repeated.</remarks>
    /// <typeparam name="TJob">The job. It is resolved from a new scope for each attempt, and registered as scoped if necessary.</typeparam>
    /// <param name="builder">The builder to add to.</param>
    /// <param name="name">The name of the job. All instances that use this name share the job.</param>
    /// <param name="cronExpression">
    /// Five fields such as <c>0 2 * * *</c>, six with the second first, a macro such as <c>@daily</c>, or <c>@manual</c> for a job that only
    /// runs when it is triggered.
    /// </param>
    /// <param name="configure">An optional delegate that configures the options.</param>
    /// <returns>The same builder, so that calls can be chained.</returns>
    /// <exception cref="ArgumentException">The name or the schedule is not valid, or the builder already has a job with this name.</exception>
    public static ICoordinationBuilder AddScheduledJob<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TJob>(
        this ICoordinationBuilder builder, string name, string cronExpression, Action<ScheduledJobOptions>? configure = null)
        where TJob : class, IScheduledJob => builder.Add<TJob>(name, JobSchedule.Parse(cronExpression), configure);

    /// <summary>Registers a job that one instance runs once per period.</summary>
    /// <remarks>An occurrence runs at least once: after a crash or a lost session, it is repeated.</remarks>
    /// <typeparam name="TJob">The job. It is resolved from a new scope for each attempt, and registered as scoped if necessary.</typeparam>
    /// <param name="builder">The builder to add to.</param>
    /// <param name="name">The name of the job. All instances that use this name share the job.</param>
    /// <param name="period">The interval, from 1 second to 366 days. The job runs at whole multiples of it since 1970-01-01 UTC.</param>
    /// <param name="configure">An optional delegate that configures the options.</param>
    /// <returns>The same builder, so that calls can be chained.</returns>
    /// <exception cref="ArgumentException">The name or the schedule is not valid, or the builder already has a job with this name.</exception>
    public static ICoordinationBuilder AddScheduledJob<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TJob>(
        this ICoordinationBuilder builder, string name, TimeSpan period, Action<ScheduledJobOptions>? configure = null)
        where TJob : class, IScheduledJob => builder.Add<TJob>(name, JobSchedule.Every(period), configure);

    /// <summary>Registers a delegate that one instance runs at each occurrence of a cron expression.</summary>
    /// <remarks>An occurrence runs at least once: after a crash or a lost session, it is repeated.</remarks>
    /// <param name="builder">The builder to add to.</param>
    /// <param name="name">The name of the job. All instances that use this name share the job.</param>
    /// <param name="cronExpression">
    /// Five fields such as <c>0 2 * * *</c>, six with the second first, a macro such as <c>@daily</c>, or <c>@manual</c> for a job that only
    /// runs when it is triggered.
    /// </param>
    /// <param name="job">The work. See <see cref="IScheduledJob.RunAsync"/>.</param>
    /// <param name="configure">An optional delegate that configures the options.</param>
    /// <returns>The same builder, so that calls can be chained.</returns>
    /// <exception cref="ArgumentException">The name or the schedule is not valid, or the builder already has a job with this name.</exception>
    public static ICoordinationBuilder AddScheduledJob(
        this ICoordinationBuilder builder,
        string name,
        string cronExpression,
        Func<ScheduledJobContext, CancellationToken, Task> job,
        Action<ScheduledJobOptions>? configure = null) => builder.Add(name, JobSchedule.Parse(cronExpression), job, configure);

    /// <summary>Registers a delegate that one instance runs once per period.</summary>
    /// <remarks>An occurrence runs at least once: after a crash or a lost session, it is repeated.</remarks>
    /// <param name="builder">The builder to add to.</param>
    /// <param name="name">The name of the job. All instances that use this name share the job.</param>
    /// <param name="period">The interval, from 1 second to 366 days. The job runs at whole multiples of it since 1970-01-01 UTC.</param>
    /// <param name="job">The work. See <see cref="IScheduledJob.RunAsync"/>.</param>
    /// <param name="configure">An optional delegate that configures the options.</param>
    /// <returns>The same builder, so that calls can be chained.</returns>
    /// <exception cref="ArgumentException">The name or the schedule is not valid, or the builder already has a job with this name.</exception>
    public static ICoordinationBuilder AddScheduledJob(
        this ICoordinationBuilder builder,
        string name,
        TimeSpan period,
        Func<ScheduledJobContext, CancellationToken, Task> job,
        Action<ScheduledJobOptions>? configure = null) => builder.Add(name, JobSchedule.Every(period), job, configure);

    /// <summary>Adds a health check for the client's scheduled jobs, unless a check with the same name is already registered.</summary>
    /// <remarks>
    /// The check fails if a job's last run failed or was abandoned, if a run is more than a minute overdue, or if a job cannot run on this
    /// instance. All instances report a failed run, so do not let the check restart them or take them out of a load balancer.
    /// </remarks>
    /// <param name="builder">The builder to add to.</param>
    /// <param name="name">The name of the check. The default is <c>scheduled-jobs</c>, or <c>key:scheduled-jobs</c> for a keyed client.</param>
    /// <param name="failureStatus">The status to report when the check fails.</param>
    /// <param name="tags">Optional tags for filtering health checks.</param>
    /// <returns>The same builder, so that calls can be chained.</returns>
    public static ICoordinationBuilder AddScheduledJobsHealthCheck(
        this ICoordinationBuilder builder, string? name = null, HealthStatus failureStatus = HealthStatus.Degraded, IEnumerable<string>? tags = null)
    {
        builder.AddRecipes();
        object? key = builder.ServiceKey;
        string unique = name ?? builder.KeyOf("scheduled-jobs");
        builder.Services.AddHealthChecks();
        builder.Services.Configure<HealthCheckServiceOptions>(options =>
        {
            if (options.Registrations.All(check => check.Name != unique))
                options.Registrations.Add(new(unique, Check, failureStatus, tags));
        });
        return builder;

        IHealthCheck Check(IServiceProvider services) =>
            new JobHealthCheck([.. services.GetAllIfMarked<JobRunner>().Where(runner => ReferenceEquals(runner.Context, services.Recipes(key)))]);
    }

    private static ICoordinationBuilder Add<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TJob>(
        this ICoordinationBuilder builder, string name, JobSchedule schedule, Action<ScheduledJobOptions>? configure)
        where TJob : class, IScheduledJob
    {
        builder.Add(name, schedule, static (run, token) => run.Services.GetRequiredService<TJob>().RunAsync(run, token), configure);
        builder.Services.TryAddScoped<TJob>();
        return builder;
    }

    private static ICoordinationBuilder Add(
        this ICoordinationBuilder builder,
        string name,
        JobSchedule schedule,
        Func<ScheduledJobContext, CancellationToken, Task> job,
        Action<ScheduledJobOptions>? configure)
    {
        JobStore.CheckName(name);
        ArgumentNullException.ThrowIfNull(job);
        builder.AddRecipes();
        (object? key, string own, string locks) = (builder.ServiceKey, builder.KeyOf(name), builder.OptionsName());
        if (builder.Services.Has<JobRunner>(own))
            throw new ArgumentException(
                OneLine($"A scheduled job named '{name}' is already registered. Give each job its own name."), nameof(name));

        builder.Services.AddRecipeOptions(own, configure, static options => options.Violation());
        builder.Services.AddKeyedSingleton(own, (services, _) =>
        {
            RecipeContext context = services.Recipes(key);
            ScheduledJobOptions options = services.OptionsNamed<ScheduledJobOptions>(own);
            var store = new JobStore(context, new ZnodePath(options.BasePath) / name);
            return new JobRunner(
                context,
                store,
                schedule with { Zone = options.TimeZone },
                options,
                services.OptionsNamed<LockOptions>(locks),
                new(context, store, options, services, job),
                new(context, store, options.ApplicationName ?? services.GetService<IHostEnvironment>()?.ApplicationName ?? ""));
        });
        builder.Services.MarkRegistered<JobRunner>().AddSingleton(services => services.GetRequiredKeyedService<JobRunner>(own));
        builder.Services.AddSingleton(services =>
        {
            ScheduledJobOptions options = services.OptionsNamed<ScheduledJobOptions>(own);
            return new JobRegistration(own, key, schedule with { Zone = options.TimeZone }, options);
        });
        builder.Services.TryAddKeyedSingleton(key, (services, _) => NewManager(services, key));
        builder.Services.AddHostedService<JobSettingsReporter>();
        builder.Services.AddHostedService<WorkHost<JobRunner>>();
        return builder;
    }

    private static ScheduledJobManager NewManager(IServiceProvider services, object? key)
    {
        IEnumerable<JobRegistration> jobs = services.GetServices<JobRegistration>().Where(job => Equals(job.ClientKey, key));
        string[] paths = [.. jobs.Select(static job => job.Options.BasePath).Distinct(StringComparer.Ordinal)];
        return paths is [var path]
            ? new(services.OfClient<ICoordinationClient>(key), path)
            : throw new InvalidOperationException(OneLine(
                $"The jobs have different base paths ({string.Join(", ", paths)}). Create a ScheduledJobManager for each with its constructor."));
    }
}
