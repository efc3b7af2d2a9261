using System.Reactive.Linq;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Turns the application's names into a stream of sets that never fails.</summary>
internal sealed class PartitionSource(RecipeContext context, ZnodePath path, IObservable<IEnumerable<string>> source)
{
    private static readonly Backoff Resubscription = new(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(30));
    private static readonly TimeSpan FirstValueLimit = TimeSpan.FromSeconds(30);

    // The subscription gets its own task, because the application's code can block in it.
    public IObservable<PartitionSet> Sets => Observable
        .Create<PartitionSet>((observer, stop) => Task.Run(() => ReadAsync(observer, stop), CancellationToken.None))
        .DistinctUntilChanged(static set => (set.Digest, set.InvalidNames))
        .Do(set =>
        {
            if (set.InvalidNames > 0)
                context.Logger.PartitionNamesInvalid(path, set.InvalidNames);
        });

    private static PartitionSet ToSet(IEnumerable<string>? names) =>
        new(names ?? throw new InvalidOperationException("The source emitted null instead of a list of partitions."));

    private void ReportSilence(HealthProblem problem)
    {
        if (problem.Report($"This instance runs no partitions of {path}, because their source has not emitted a list."))
            context.Logger.PartitionSourceSilent(path, FirstValueLimit);
    }

    private async Task ReadAsync(IObserver<PartitionSet> observer, CancellationToken stop)
    {
        using var loop = new BackgroundLoop(
            context.Client, context.Time, $"Listing the partitions of {path}", error => context.Logger.PartitionSourceFailed(path, error));
        using var silence = new HealthProblem(context.Client);
        using ITimer timer = context.Time.CreateTimer(_ => ReportSilence(silence), state: null, FirstValueLimit, Timeout.InfiniteTimeSpan);
        bool hasValue = false;
        TimeSpan delay = TimeSpan.Zero;
        while (true)
        {
            long began = context.Time.GetTimestamp();
            try
            {
                await source.Select(ToSet).ForEachAsync(Publish, stop).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
                if (hasValue)
                    return;

                loop.Failed(new InvalidOperationException("The source completed without a list of partitions."));
            }
            catch (Exception e) when (!stop.IsCancellationRequested)
            {
                loop.Failed(e);
            }

            delay = Resubscription.After(delay, context.Time.GetElapsedTime(began));
            await Task.Delay(delay, context.Time, stop);
        }

        void Publish(PartitionSet set)
        {
            hasValue = true;
            silence.Dispose();
            loop.Succeeded();
            observer.OnNext(set);
        }
    }
}
