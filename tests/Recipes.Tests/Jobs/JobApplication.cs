using System.Runtime.CompilerServices;
using System.Threading.Channels;
using Coordination.Client;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>A job attempt that runs until the test completes it. It ignores cancellation, as a paused process would.</summary>
internal sealed record JobAttempt(ScheduledJobContext Context, ICoordinationClient Client, CancellationToken Token)
{
    public TaskCompletionSource End { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The execution context of the job's code.</summary>
    public ExecutionContext Flow { get; } = ExecutionContext.Capture()!;
}

/// <summary>Starts hosts that all run the scheduled job named <c>report</c> on a shared fake clock.</summary>
internal sealed class JobApplication : IAsyncDisposable
{
    public const string Name = "report";
    public const string StatePath = "/scheduled-jobs/report/state";

    public static readonly DateTimeOffset Start = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private readonly Channel<JobAttempt> _attempts = Channel.CreateUnbounded<JobAttempt>();
    private readonly TaskCompletionSource _stop = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly List<IHost> _hosts = [];

    public FakeTimeProvider Time { get; } = new(Start);

    public FakeLogCollector Log { get; } = new();

    /// <summary>Whether the hosts have the check <c>background-work</c>, with the failure status <c>Unhealthy</c>.</summary>
    public bool ChecksBackgroundWork { get; init; }

    /// <summary>The number of started attempts that the test has not yet dequeued.</summary>
    public int Waiting => _attempts.Reader.Count;

    public static async Task<ScheduledJobStatus> UntilAsync(
        ICoordinationClient client, Func<ScheduledJobStatus, bool> condition, [CallerArgumentExpression(nameof(condition))] string expression = "")
    {
        ScheduledJobStatus? job = null;
        await Eventually.HoldsAsync(
            async () => (job = await new ScheduledJobManager(client).GetAsync(Name)) is not null && condition(job),
            () => $"{job} {string.Join('\n', job?.Runs ?? [])}",
            expression);
        return job!;
    }

    public static Task UntilHealthAsync(IHost host, HealthStatus status, string text = "") => RecipeFixture.UntilAsync(
        async () => (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries["scheduled-jobs"] is var entry
            && entry.Status == status && entry.Description!.Contains(text, StringComparison.Ordinal),
        $"the check is {status}: {text}");

    public async Task<IHost> StartAsync(
        ICoordinationClient client, string cron = "0 2 * * *", Action<ScheduledJobOptions>? configure = null, TimeProvider? localClock = null)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Logging.AddProvider(new FakeLoggerProvider(Log));
        builder.Services.AddSingleton(client).AddSingleton(localClock ?? TimeProvider.System);
        builder.Services.Configure<HostOptions>(static options => options.ShutdownTimeout = TimeSpan.FromSeconds(50));
        Action<ScheduledJobOptions> defaults = options => (options.TimeProvider, options.GracePeriod) = (Time, TimeSpan.Zero);
        new Builder(builder.Services).AddScheduledJobsHealthCheck().AddScheduledJob(Name, cron, RunAsync, defaults + configure);
        if (ChecksBackgroundWork)
            new Builder(builder.Services).AddBackgroundWorkHealthCheck(failureStatus: HealthStatus.Unhealthy);
        IHost host = builder.Build();
        _hosts.Add(host);
        await host.StartAsync();
        return host;

        async Task RunAsync(ScheduledJobContext context, CancellationToken token)
        {
            var attempt = new JobAttempt(context, client, token);
            _attempts.Writer.TryWrite(attempt);
            await await Task.WhenAny(attempt.End.Task, _stop.Task);
        }
    }

    public Task<JobAttempt> NextAsync() => _attempts.Reader.ReadAsync().AsTask().WaitAsync(Hang.Limit);

    /// <summary>Completes the next attempt, and waits until its result is recorded.</summary>
    public async Task<ScheduledJobContext> CompleteNextAsync()
    {
        JobAttempt attempt = await NextAsync();
        long token = attempt.Context.FencingToken;
        attempt.End.SetResult();
        await UntilAsync(attempt.Client, job => job.Runs.Any(run => run.FencingToken == token && run.Outcome == ScheduledJobOutcome.Succeeded));
        return attempt.Context;
    }

    public Task UntilLoggedAsync(string text) =>
        Eventually.HoldsAsync(() => Log.Text().Contains(text, StringComparison.Ordinal), () => $"the log lacks '{text}':\n{Log.Text()}");

    public async ValueTask DisposeAsync()
    {
        _stop.SetResult();
        foreach (IHost host in _hosts)
        {
            await host.StopAsync();
            host.Dispose();
        }
    }

    private sealed record Builder(IServiceCollection Services, object? ServiceKey = null) : ICoordinationBuilder;
}
