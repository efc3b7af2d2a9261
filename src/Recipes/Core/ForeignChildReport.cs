using Coordination.Client;
using Coordination.Protocol;
using Microsoft.Extensions.Logging;

namespace Coordination.Recipes;

/// <summary>
/// Warns once per path about children that are neither contenders nor nested locks, and finds incompatible contenders among them. The
/// check runs in the background on a sample, so that a path with thousands of nested locks is no slower to acquire.
/// </summary>
internal sealed class ForeignChildReport(ICoordinationClient client, ILogger logger, TimeProvider time)
{
    private const int SampleSize = 8;
    private const int MaxRemembered = 4096;

    private readonly Lock _gate = new();
    private readonly HashSet<(ZnodePath Path, string? Child)> _handled = [];

    public IncompatibleContenders Incompatible { get; } = new(client, logger, time);

    /// <summary>Starts a check of the children that are not named like contenders, skipping those that were checked before.</summary>
    public void Check(ZnodePath path, IReadOnlyList<string> names, QueueRules rules)
    {
        bool canWarn = logger.IsEnabled(LogLevel.Warning);
        if (!canWarn && !names.Any(IsNumbered))
            return;

        string[] sample;
        lock (_gate)
        {
            if (_handled.Count > MaxRemembered)
                _handled.Clear();

            // Sample names that end in a sequence number first, because they may be contenders of other libraries.
            IEnumerable<string> candidates = names.Where(name => IsNumbered(name) && rules.AdviceFor(name) is not null);
            if (canWarn && !_handled.Contains((path, null)))
                candidates = candidates.Concat(names.Where(IsNumbered)).Concat(names);
            sample = [.. candidates.Where(name => _handled.Add((path, name))).Take(SampleSize)];
        }

        if (sample.Length > 0)
            _ = ReportAsync(path, sample, rules);
    }

    private static bool IsNumbered(string name) => name.Length > 10 && !name.AsSpan(^10).ContainsAnyExceptInRange('0', '9');

    private async Task ReportAsync(ZnodePath path, string[] sample, QueueRules rules)
    {
        using IDisposable quiet = CoordinationDiagnostics.SuppressRootSpans();
        try
        {
            ZnodeStat?[] stats = await Task.WhenAll(sample.Select(name => client.ExistsAsync(path / name).AsTask()));
            foreach (string name in sample.Where((_, i) => stats[i] is { EphemeralOwner: not 0 }))
            {
                if (rules.AdviceFor(name) is not { } advice)
                    continue;

                // Check this name again next time, because a name without a UUID can return after the report has ended.
                lock (_gate)
                    _handled.Remove((path, name));
                Incompatible.Report(path / name, advice);
            }

            // Do not report empty persistent znodes, because they are the parents of nested locks.
            string[] foreign = [.. sample.Where((_, i) => stats[i] is { EphemeralOwner: not 0 } or { DataLength: > 0 })];
            lock (_gate)
            {
                if (foreign.Length == 0 || !_handled.Add((path, null)))
                    return;
            }

            logger.ForeignChildren(path, foreign.Length, foreign[0]);
        }
        catch (Exception e)
        {
            logger.WaitInterrupted(path, e);
        }
    }
}
