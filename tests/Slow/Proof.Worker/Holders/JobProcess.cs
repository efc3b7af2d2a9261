using Coordination.Client;
using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Coordination.Proof.Worker.Holders;

/// <summary>
/// An application with a skewed clock and a job that runs every second. Each attempt makes one guarded write when it begins and another
/// when it ends, so the order of those writes on the servers reveals any overlap.
/// </summary>
internal static class JobProcess
{
    public const string Job = "tick";
    public const string MarksPath = "/marks";

    public static async Task RunAsync(Settings settings, CancellationToken stop)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddSingleton<TimeProvider>(new OffsetTimeProvider(settings.Milliseconds("offset")));
        builder.Services
            .AddCoordination(options => (options.ConnectionString, options.SessionTimeout) = (settings.Text("server"), settings.Milliseconds("session-timeout")))
            .AddLocks(configure: static options => options.Identity = $"{Environment.ProcessId}")
            .AddScheduledJob(Job, TimeSpan.FromSeconds(1), TickAsync);
        await builder.Build().RunAsync(stop);
    }

    private static async Task TickAsync(ScheduledJobContext run, CancellationToken cancellationToken)
    {
        bool isAccepted = await MarkAsync(run);
        Console.WriteLine($"began {run.FencingToken}.");
        await Task.Delay(400, CancellationToken.None);
        if (isAccepted && await MarkAsync(run))
        {
            Console.WriteLine($"finished {run.FencingToken}.");
            return;
        }

        await Task.Delay(Timeout.Infinite, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Console.WriteLine($"refused and canceled {run.FencingToken}.");
    }

    /// <summary>Makes a guarded write, and returns false if the server rejected it.</summary>
    private static async Task<bool> MarkAsync(ScheduledJobContext run)
    {
        var client = run.Services.GetRequiredService<ICoordinationClient>();
        while (true)
        {
            try
            {
                return (await client.BeginTransaction().GuardedBy(run.Lock)
                    .Create($"{MarksPath}/{run.FencingToken}-", options: new() { Kind = CreateKind.PersistentSequential })
                    .TryCommitAsync()).Committed;
            }
            catch (SessionLostException)
            {
                return false;
            }
            catch (CoordinationException e) when (e is OutcomeUnknownException or ConnectionUnavailableException)
            {
                // Retrying is safe, because a duplicate write from the same attempt is harmless.
            }
        }
    }
}
