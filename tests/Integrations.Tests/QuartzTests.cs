using Coordination.Client;
using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Quartz;

namespace Coordination.Integrations.Tests;

/// <summary>Runs the example of docs/integrations/quartz.md, with a trigger that fires more often.</summary>
public sealed class QuartzTests(ServerFixture fixture) : IClassFixture<ServerFixture>
{
    [Fact]
    public async Task Quartz_jobs_fire_only_while_the_instance_is_the_leader()
    {
        using IHost first = await StartAsync();
        Runs firstRuns = first.Services.GetRequiredService<Runs>();
        await UntilAsync(() => firstRuns.Ticks > 0 && firstRuns.LongJobStarted);
        using IHost second = await StartAsync();
        Runs secondRuns = second.Services.GetRequiredService<Runs>();
        ILeaderLatch latch = second.Services.GetRequiredService<QuartzLeader>().Latch;
        await Eventually.HoldsAsync(async () => (await latch.GetParticipantsAsync()).Count == 2, static () => "host 2 has not joined");
        await TicksAsync(firstRuns);
        Assert.Equal(0, secondRuns.Ticks);

        Assert.True(await fixture.Server.ExpireSessionAsync(first.Services.GetRequiredService<ICoordinationClient>().Session.Id));

        await UntilAsync(() => firstRuns.LongJobCanceled);
        int atStandby = firstRuns.Ticks;
        await TicksAsync(secondRuns);

        // One run may still have been in flight when the scheduler went into standby.
        Assert.InRange(firstRuns.Ticks, atStandby, atStandby + 1);

        await second.StopAsync();
        await TicksAsync(firstRuns);
        await first.StopAsync();
    }

    private static Task UntilAsync(Func<bool> condition) =>
        Eventually.HoldsAsync(condition, static () => "the jobs did not reach the expected state");

    private static Task TicksAsync(Runs runs)
    {
        int target = runs.Ticks + 5;
        return UntilAsync(() => runs.Ticks >= target);
    }

    private async Task<IHost> StartAsync()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSingleton<Runs>();
        builder.Services.AddQuartz(static quartz =>
        {
            quartz.ScheduleJob<TickJob>(static trigger => trigger.WithIdentity("tick").WithSimpleSchedule(TimeSpan.FromMilliseconds(10)));
            quartz.ScheduleJob<LongJob>(static trigger => trigger.WithIdentity("long").StartNow());
        });
        builder.Services.AddQuartzHostedService(static options => options.AutoStart = false);
        builder.Services.AddCoordination(ServerFixture.Options(fixture.Server.ConnectionString)).UseTestClock()
            .AddElectedService<QuartzLeader>("/leaders/quartz", static options => options.RestartDelay = TimeSpan.FromMilliseconds(10));
        IHost host = builder.Build();
        await host.StartAsync();
        return host;
    }

    private sealed class QuartzLeader(ISchedulerFactory schedulers) : ElectedBackgroundService
    {
        protected override async Task ExecuteAsync(LeaderTerm term, CancellationToken stoppingToken)
        {
            IScheduler scheduler = await schedulers.GetScheduler(stoppingToken);
            try
            {
                await scheduler.Start(stoppingToken);
                await Task.Delay(Timeout.Infinite, stoppingToken);
            }
            finally
            {
                await scheduler.Standby(CancellationToken.None);
                var running = await scheduler.QueryFireInstances(new() { Take = PagedQuery.All }, CancellationToken.None);
                foreach (FireInstance job in running.Items)
                    await scheduler.InterruptFireInstance(job.FireInstanceId, CancellationToken.None);
            }
        }
    }

    private sealed class Runs
    {
        private int _ticks;

        public int Ticks => Volatile.Read(ref _ticks);

        public bool LongJobStarted { get; set; }

        public bool LongJobCanceled { get; set; }

        public void Tick() => Interlocked.Increment(ref _ticks);
    }

    [DisallowConcurrentExecution]
    private sealed class TickJob(Runs runs) : IJob
    {
        public ValueTask Execute(IJobExecutionContext context, CancellationToken cancellationToken = default)
        {
            runs.Tick();
            return ValueTask.CompletedTask;
        }
    }

    private sealed class LongJob(Runs runs) : IJob
    {
        public async ValueTask Execute(IJobExecutionContext context, CancellationToken cancellationToken = default)
        {
            runs.LongJobStarted = true;
            await Task.Delay(Timeout.Infinite, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            runs.LongJobCanceled = true;
        }
    }
}
