using Coordination.Client;
using Coordination.Protocol;
using Microsoft.Extensions.Logging;

namespace Coordination.Recipes;

/// <summary>
/// Reports contenders that use a recipe's path with another naming, whose clients may not wait for ours. There is one report for each
/// option to change, however many paths are affected.
/// </summary>
internal sealed class IncompatibleContenders(ICoordinationClient client, ILogger logger, TimeProvider time)
{
    /// <summary>The shortest life of a report. Most contenders are gone before a health check could see them.</summary>
    public static readonly TimeSpan RecheckInterval = TimeSpan.FromMinutes(5);

    private readonly Lock _gate = new();
    private readonly Dictionary<string, ZnodePath> _latestByAdvice = new(StringComparer.Ordinal);

    public void Report(ZnodePath contender, string advice)
    {
        lock (_gate)
        {
            bool isReported = _latestByAdvice.ContainsKey(advice);
            _latestByAdvice[advice] = contender;
            if (isReported)
                return;
        }

        _ = DegradeAsync(contender, advice);
        logger.IncompatibleContender(contender, advice);
    }

    /// <summary>Reads the queue, and throws <see cref="InvalidOperationException"/> if it has an incompatible contender.</summary>
    public async Task RejectAsync(ZnodePath path, QueueRules rules, CancellationToken cancellationToken)
    {
        foreach (string name in new QueueSnapshot(await client.NamesAsync(path, cancellationToken), rules).Foreign ?? [])
        {
            if (rules.AdviceFor(name) is { } advice && await client.ExistsAsync(path / name, cancellationToken) is { EphemeralOwner: not 0 })
            {
                Report(path / name, advice);
                throw new InvalidOperationException(OneLine(
                    $"Cannot acquire {path}, because its contender '{name}' uses another naming. {advice}"));
            }
        }
    }

    private async Task DegradeAsync(ZnodePath contender, string advice)
    {
        using IDisposable quiet = CoordinationDiagnostics.SuppressRootSpans();
        using var problem = new HealthProblem(client);
        problem.Report($"A lock or election may not exclude another client on its path, which log event 3013 names. {advice}");
        while (true)
        {
            await Task.Delay(RecheckInterval, time, CancellationToken.None);
            bool isGone = !await MayExistAsync(contender);
            lock (_gate)
            {
                if (isGone && _latestByAdvice[advice] == contender)
                {
                    _latestByAdvice.Remove(advice);
                    return;
                }

                contender = _latestByAdvice[advice];
            }
        }
    }

    private async Task<bool> MayExistAsync(ZnodePath contender)
    {
        try
        {
            return await client.ExistsAsync(contender) is not null;
        }
        catch (Exception e)
        {
            return RetryRules.IsTransient(e);
        }
    }
}
