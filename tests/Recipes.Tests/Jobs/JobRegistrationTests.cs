using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Recipes.Tests;

public sealed class JobRegistrationTests : IAsyncDisposable
{
    private readonly HostApplicationBuilder _builder = Host.CreateEmptyApplicationBuilder(new());
    private readonly FakeLogCollector _log = new();
    private readonly TaskCompletionSource _ran = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private IHost? _host;

    public async ValueTask DisposeAsync()
    {
        await (_host?.StopAsync() ?? Task.CompletedTask);
        _host?.Dispose();
    }

    [Theory]
    [InlineData("TimeZone")]
    [InlineData("TimeZoneId")]
    [InlineData("TimeZone:Id")]
    public async Task A_time_zone_from_configuration_takes_effect_and_a_later_change_is_reported(string key)
    {
        _builder.Configuration[$"Job:{key}"] = TimeZoneIds.Of("Europe/Berlin");
        _builder.Services.AddOptions<ScheduledJobOptions>("report").BindConfiguration("Job");
        await StartAsync("0 2 * * *");

        ((IConfigurationRoot)_builder.Configuration).Reload();
        Assert.Contains("2030-01-01 02:00:00 +01:00", Assert.Single(Messages()), StringComparison.Ordinal);

        _builder.Configuration[$"Job:{key}"] = "UTC";
        ((IConfigurationRoot)_builder.Configuration).Reload();
        Assert.Contains("restart", Messages()[^1], StringComparison.Ordinal);
    }

    [Fact]
    public void Binding_keeps_a_time_zone_from_code_and_rejects_an_unknown_one()
    {
        var zone = TimeZoneInfo.CreateCustomTimeZone("Own", TimeSpan.FromHours(1), "Own", "Own");
        var options = new ScheduledJobOptions { TimeZone = zone };
        _builder.Configuration["SkipMissedRuns"] = "true";
        _builder.Configuration.Bind(options);
        Assert.Same(zone, options.TimeZone);

        _builder.Configuration["TimeZone"] = "Europe/Berln";
        Assert.Contains("Europe/Berln", Assert.ThrowsAny<Exception>(() => _builder.Configuration.Bind(options)).ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Options_without_an_effect_are_reported()
    {
        _builder.Services.Configure<ScheduledJobOptions>(static options => options.SkipMissedRuns = true);
        _builder.Services.AddOptions<ScheduledJobOptions>("Report").BindConfiguration("Job");
        _builder.AddCoordination().AddScheduledJob(
            "daily", TimeSpan.FromDays(1), RunAsync, static options => options.TimeZone = TimeZoneIds.Find("Europe/Berlin"));
        await StartAsync("@daily");

        foreach (string text in (string[])["named ''", "named 'Report'", "daily has a fixed period"])
            Assert.Single(Messages(), message => message.Contains(text, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("0 0 2 * * ?", "^$")]
    [InlineData("0 9 1 * MON", "Unix.*Mon 2030-04-01 09:00.*Mon 2030-07-01.*Mon 2031-09-01")]
    [InlineData("0 0 9 ? * FRI#3", "^$")]
    [InlineData("0 0 9 1 * ?", "^$")]
    [InlineData("0 9 * * 1-5", "^$")]
    public async Task An_expression_that_means_something_else_in_another_dialect_logs_a_warning(string cron, string warning)
    {
        await StartAsync(cron);

        Assert.Matches(warning, string.Concat(Messages().Skip(1)));
    }

    [Theory]
    [InlineData("@manual")]
    [InlineData("0 0 31 2 *")]
    [InlineData("0 0 0 31 feb ?")]
    public async Task A_manual_job_runs_when_the_registered_manager_triggers_it(string cron)
    {
        _builder.Services.Configure<ScheduledJobOptions>("report", static options => options.BasePath = "/own");
        await StartAsync(cron);
        var jobs = _host!.Services.GetRequiredService<ScheduledJobManager>();
        await RecipeFixture.UntilAsync(async () => await jobs.GetAsync("report") is not null, "the job is registered");

        ScheduledJobStatus job = await jobs.TriggerAsync("report");

        await _ran.Task.WaitAsync(Hang.Limit);
        Assert.Null(job.NextRun);
        Assert.Empty(job.Runs);
    }

    private string[] Messages() => [.. _log.GetSnapshot().Where(static log => log.Id.Id is >= 3730 and < 3740).Select(static log => log.Message)];

    private Task RunAsync(ScheduledJobContext context, CancellationToken cancellationToken) => Task.FromResult(_ran.TrySetResult());

    private Task StartAsync(string cron)
    {
        _builder.Logging.AddProvider(new FakeLoggerProvider(_log));
        _builder.Services.AddEmbeddedCoordinationServer();
        _builder.Services.ConfigureAll<ScheduledJobOptions>(static options => options.TimeProvider = new FakeTimeProvider(JobApplication.Start));
        _builder.AddCoordination().AddScheduledJob("report", cron, RunAsync);
        _host = _builder.Build();
        return _host.StartAsync();
    }
}
