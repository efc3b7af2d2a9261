using System.Collections.Concurrent;
using Coordination.Client;
using Coordination.Recipes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Coordination.Proof.Tests.Sdk;

/// <summary>Runs a scheduled job every second. Runs must not overlap, and an occurrence can repeat only as a new attempt.</summary>
internal sealed class JobWorkload() : Workload("job")
{
    private readonly SectionRecorder _sections = new();
    private readonly ConcurrentQueue<(DateTimeOffset Occurrence, int Attempt)> _attempts = new();

    public override Task<IEnumerable<string>> CheckAsync(ICoordinationClient client) =>
        Task.FromResult(_sections.ExclusionViolations().Concat(Repeats(_attempts, "started")));

    protected override Task StepAsync(ProxiedClient client, Random random, CancellationToken stop)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        new Builder(builder.Services.AddSingleton<ICoordinationClient>(client.Client)).AddScheduledJob("tick", "* * * * * *", WorkAsync);
        return builder.Build().RunAsync(stop);
    }

    private async Task WorkAsync(ScheduledJobContext run, CancellationToken cancellationToken)
    {
        _attempts.Enqueue((run.ScheduledTime, run.Attempt));
        await _sections.WorkAsync(run.FencingToken, () => run.Lock.SafeFor, cancellationToken);
        CountStep();
    }

    private sealed record Builder(IServiceCollection Services, object? ServiceKey = null) : ICoordinationBuilder;
}
