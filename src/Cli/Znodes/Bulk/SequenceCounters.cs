using System.CommandLine;
using System.Globalization;
using System.Text;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Cli.Znodes;

/// <summary>
/// Raises each parent's sequence counter above the sequence numbers of its copied children. Otherwise a sequential create could collide
/// with a copied name and, because a failed create does not advance the counter, keep failing. The protocol cannot set a counter, so this
/// class advances it by repeatedly creating and deleting a child in transactions, which works on any server.
/// </summary>
/// <param name="maxSteps">The maximum total increase of all counters. Each step writes about 100 bytes of log on every member.</param>
internal sealed class SequenceCounters(long maxSteps)
{
    public const int Digits = 10;

    private const string SkipName = "--no-counters";

    private const int TransactionBytes = 128 * 1024;
    private const int TransactionsInFlight = 4;

    // The value that each parent's counter must reach.
    private readonly Dictionary<ZnodePath, int> _targets = [];
    private readonly List<(ZnodePath Parent, long Steps)> _behind = [];

    private long Steps => _behind.Sum(static counter => counter.Steps);

    public static Option<bool> CreateSkipOption() =>
        ZnodeOptions.Flag(SkipName, "Do not raise sequence counters above the numbers of existing children.");

    /// <summary>Returns the sequence number at the end of a znode name, or null if the name does not end with a valid one.</summary>
    public static int? NumberOf(ReadOnlySpan<char> name) =>
        name.Length >= Digits && int.TryParse(name[^Digits..], NumberStyles.None, CultureInfo.InvariantCulture, out int number)
        && number < int.MaxValue ? number : null;

    /// <summary>Records a sequential znode that will exist after the writes.</summary>
    public void Add(ZnodePath child, int number) => _targets[child.Parent] = Math.Max(_targets.GetValueOrDefault(child.Parent), number + 1);

    /// <summary>Finds the counters that will still be too low after the writes. Call it before the first write.</summary>
    /// <param name="creates">The znodes that will be created, each of which advances its parent's counter.</param>
    public async Task CompareAsync(ICoordinationClient client, IEnumerable<ZnodePath> creates, CancellationToken cancellationToken)
    {
        Dictionary<ZnodePath, int> created = new(creates.Where(static path => !path.IsRoot).CountBy(static path => path.Parent));
        await foreach ((ZnodePath Parent, long Steps) counter in SubtreeWalker.PipelineAsync(_targets.Keys, ReadAsync).WithCancellation(cancellationToken))
        {
            if (counter.Steps > 0)
                _behind.Add(counter);
        }

        async Task<(ZnodePath, long)> ReadAsync(ZnodePath parent) =>
            (parent, _targets[parent] - created.GetValueOrDefault(parent) - (await CounterOfAsync(client, parent, cancellationToken) ?? 0));
    }

    /// <summary>The znodes under which <see cref="RaiseAsync"/> creates and deletes a child.</summary>
    public HashSet<ZnodePath> Parents() => [.. _behind.Select(static counter => counter.Parent)];

    /// <summary>
    /// Prints which counters will be raised. Drops, with a warning, the counters that would exceed the limit on the total increase, or all
    /// counters if <c>skips</c> is true.
    /// </summary>
    public void Confirm(Invocation call, bool skips)
    {
        _behind.Sort(static (a, b) => a.Steps.CompareTo(b.Steps));
        long allowed = skips ? 0 : maxSteps;
        int raised = _behind.TakeWhile(counter => (allowed -= counter.Steps) >= 0).Count();
        if (raised < _behind.Count)
        {
            call.Output.Warning(
                (skips ? "" : Invariant($"Sequence counters are raised by at most {maxSteps:N0} in total. "))
                + $"New sequential znodes can collide with existing ones, and then fail until those are deleted, under: {Names(_behind[raised..])}");
            _behind.RemoveRange(raised, _behind.Count - raised);
        }

        if (raised > 0)
            call.Output.Note(
                Invariant($"Sequence counters must advance by {Steps:N0} to pass the numbers of existing children, under: {Names(_behind)}"));

        static string Names(List<(ZnodePath Parent, long Steps)> counters) =>
            ZnodeOptions.Some([.. counters.Select(static counter => counter.Parent.Value)]);
    }

    /// <summary>Raises the counters. Call it after the writes, or the server could delete a container znode that becomes empty.</summary>
    public async Task RaiseAsync(Invocation call, ICoordinationClient client, CancellationToken cancellationToken)
    {
        ConnectionContext settings = await call.Connection.GetSettingsAsync(cancellationToken);
        using ProgressLine progress = call.Output.Progress("Raising sequence counters", Steps);
        string name = $".{Guid.NewGuid():N}"[..9];
        foreach ((ZnodePath parent, _) in _behind)
        {
            ZnodePath filler = parent / name;
            int size = Math.Max(1, TransactionBytes / (80 + (2 * Encoding.UTF8.GetByteCount(settings.ToServerPath(filler)))));

            // Other clients advance the counter too, so it is read again after each round.
            while (_targets[parent] - await CounterOfAsync(client, parent, cancellationToken) is > 0 and long missing)
            {
                int steps = (int)Math.Min(missing, size * TransactionsInFlight);
                await Task.WhenAll(Enumerable.Range(0, steps).Chunk(size).Select(chunk => AdvanceAsync(client, filler, chunk.Length, cancellationToken)));
                progress.Advance(steps);
            }
        }
    }

    /// <summary>
    /// Returns a parent's sequence counter, which is the number of children ever created, or null if the parent does not exist. Cversion is
    /// creations plus deletions and NumChildren is creations minus deletions, so the counter is half their sum. The sum is treated as
    /// unsigned because it can overflow.
    /// </summary>
    private static async Task<long?> CounterOfAsync(ICoordinationClient client, ZnodePath parent, CancellationToken cancellationToken) =>
        await client.ExistsAsync(parent, cancellationToken) is { } stat ? unchecked((uint)(stat.Cversion + stat.NumChildren)) / 2 : null;

    private static async Task AdvanceAsync(ICoordinationClient client, ZnodePath filler, int steps, CancellationToken cancellationToken)
    {
        IZnodeTransaction transaction = client.BeginTransaction();
        for (int i = 0; i < steps; i++)
            transaction.Create(filler).Delete(filler);
        if (await transaction.TryCommitAsync(cancellationToken) is { Committed: false } outcome)
        {
            throw new CoordinationException(
                outcome.Error,
                $"Cannot raise the sequence counter of {filler.Parent} ({outcome.Error}). That needs permission to create and delete its "
                + $"children, and {SkipName} skips it.",
                filler.Parent);
        }
    }
}
