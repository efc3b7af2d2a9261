using System.Runtime.CompilerServices;
using System.Text;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Each item is a persistent znode, <c>&lt;path&gt;/queue-&lt;priority, due time or ID&gt;&lt;seq&gt;</c>, whose data is in Curator's
/// envelope format. Its lock is an ephemeral znode with the same name under the lock path, and its attempts are in an
/// <see cref="AttemptRecord"/>. Simple queues use the prefix <c>qn-</c> and no envelope.
/// </summary>
internal sealed class DistributedQueue(RecipeContext context, ZnodePath path, QueueOptions options) : IDistributedQueue
{
    private static readonly CreateOptions Item = new() { Kind = CreateKind.PersistentSequential };
    private static readonly CreateOptions Parent = new() { CreateParents = true };

    private readonly QueueLayout _layout = new(path, options.LockPath ?? AttemptRecord.DefaultLocksOf(path), options.Kind);
    private readonly Lock _gate = new();
    private readonly HashSet<string> _ofOtherKind = [];

    public ZnodePath Path { get; } = path;

    /// <summary>Whether a new item never overtakes the backlog, so that a consumer need not wait for the latest changes.</summary>
    public bool TakesInOrderOfPuts => options.Kind is not (QueueKind.Priority or QueueKind.Delay);

    public CrashGate CrashGate { get; init; } = CrashGate.OfProcess;

    public async ValueTask PutAsync(ReadOnlyMemory<byte> data, QueuePlace place = default, CancellationToken cancellationToken = default)
    {
        ZnodePath name = Path / QueueItemName.Of(options.Kind, place);
        await LeaveContext.Now();
        ReadOnlyMemory<byte> content = options.Kind == QueueKind.Simple ? data : QueueEnvelope.Wrap(data.Span);
        while (true)
        {
            try
            {
                await context.Client.CreateAsync(name, content, Item, cancellationToken);
                return;
            }
            catch (ZnodeNotFoundException)
            {
                // Create the queue's path as a persistent znode. Curator's consumers create it only at startup, so it must not be a
                // container, which the server deletes when it is empty.
                await EnsureAsync(cancellationToken);
            }
        }
    }

    public async IAsyncEnumerable<IQueueItem> TakeAsync([EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        await LeaveContext.Now();
        using var reader = new QueueReader(context, QueueBacklog.Join(context, _layout, ReportOtherKinds), CrashGate, QueueProcessor.Taking);
        while (true)
        {
            yield return await reader.NextAsync(cancellationToken);
            await LeaveContext.Now();
        }
    }

    public async ValueTask<int> CountAsync(CancellationToken cancellationToken = default)
    {
        await LeaveContext.Now();
        return (await context.Client.NamesAsync(Path, cancellationToken)).Count(name => QueueItemName.IsItem(options.Kind, name));
    }

    /// <summary>Returns how long the oldest item that is neither locked nor parked has been due, or zero if there is none.</summary>
    public async Task<TimeSpan> ReadOldestAgeAsync(CancellationToken cancellationToken)
    {
        var backlog = QueueBacklog.Join(context, _layout, ReportOtherKinds);
        try
        {
            BacklogEntry? oldest = null;
            await backlog.PickAsync(
                index =>
                {
                    oldest = options.Kind == QueueKind.Priority ? index.Free.MinBy(static entry => QueueItemName.SequenceOf(entry.Name)) : index.FirstFree;
                    return null;
                },
                cancellationToken);
            if (oldest is null || await context.Client.ExistsAsync(Path / oldest.Name, cancellationToken) is not { } stat)
                return TimeSpan.Zero;
            return TimeSpan.FromMilliseconds(Math.Max(0, context.Time.GetUtcNow().ToUnixTimeMilliseconds() - Math.Max(stat.Ctime, oldest.DueAt)));
        }
        finally
        {
            backlog.Leave();
        }
    }

    private void ReportOtherKinds(IReadOnlyList<string> names, bool areAll)
    {
        string[] present = [.. names.Where(name => QueueItemName.IsOfOtherKind(options.Kind, name))], unreported;
        lock (_gate)
        {
            if (areAll)
                _ofOtherKind.IntersectWith(present);
            unreported = [.. present.Where(_ofOtherKind.Add)];
        }

        foreach (string name in unreported)
            context.Logger.QueueItemOfOtherKind(Path / name, options.Kind);
    }

    private async Task EnsureAsync(CancellationToken cancellationToken)
    {
        try
        {
            await context.Client.CreateAsync(Path, Encoding.UTF8.GetBytes(RecipeContext.DefaultIdentity), Parent, cancellationToken);
        }
        catch (Exception e) when (e is ZnodeExistsException or OutcomeUnknownException)
        {
            // Ignore the error: the next attempt to add the item shows whether the path exists.
        }
    }
}
