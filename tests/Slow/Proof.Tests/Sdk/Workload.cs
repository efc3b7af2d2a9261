using Coordination.Client;
using Coordination.Testing;

namespace Coordination.Proof.Tests.Sdk;

/// <summary>Calls that every client repeats, and the check of their shared history. An undocumented exception fails the run.</summary>
internal abstract class Workload(string name)
{
    private int _steps;

    public int Steps => Volatile.Read(ref _steps);

    public async Task RunAsync(ProxiedClient client, Random random, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            try
            {
                await Task.Delay(random.Next(1, 10), stop);
                await StepAsync(client, random, stop);
            }
            catch (Exception e) when (e is ConnectionUnavailableException || (e is OperationCanceledException && stop.IsCancellationRequested))
            {
                // The call claims to have had no effect, so the history must be valid without it.
            }
        }
    }

    public Task WaitForStepAsync(CancellationToken stop)
    {
        int before = Steps;
        return Eventually.HoldsAsync(() => Steps > before, Hang.Limit, () => $"{name} makes no progress", stop);
    }

    /// <summary>Returns the violations, after all clients have stopped.</summary>
    public abstract Task<IEnumerable<string>> CheckAsync(ICoordinationClient client);

    public override string ToString() => name;

    protected static IEnumerable<string> Repeats<T>(IEnumerable<T> values, string what) =>
        values.GroupBy(static value => value).Where(static same => same.Skip(1).Any()).Select(same => $"{same.Key} was {what} {same.Count()} times");

    protected abstract Task StepAsync(ProxiedClient client, Random random, CancellationToken stop);

    protected int CountStep() => Interlocked.Increment(ref _steps);
}
