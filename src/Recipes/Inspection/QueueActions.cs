using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes.Inspection;

/// <summary>What an operator can do with a queue item, in the tool and in the dashboard. A conflict has the code <c>BadVersion</c>.</summary>
internal sealed class QueueActions(QueueSurvey queues)
{
    private ICoordinationClient Client => queues.Client;

    /// <summary>Returns what an operator must know before an item is deleted.</summary>
    public static string DeleteWarning(QueueItemStatus item) => item switch
    {
        { Consumer: { } consumer } => $"{consumer} is working on this item. Deleting the item does not stop that work, and cannot be undone.",
        { Record: null } => $"Deleting the item cannot be undone. A consumer that locks it outside {item.Lock.Parent} cannot be seen.",
        _ => "Deleting the item cannot be undone.",
    };

    /// <summary>Reads an item. With <paramref name="czxid"/>, it refuses a later item of the same name.</summary>
    public async Task<QueueItemStatus> FindAsync(ZnodePath path, long? czxid, CancellationToken cancellationToken) =>
        await queues.ReadItemAsync(path, cancellationToken) is { } item && (czxid ?? item.Stat.Czxid) == item.Stat.Czxid ? item : throw Gone(path);

    /// <summary>Ends the delays of a failing item, and returns a message for the operator.</summary>
    public async Task<string> RetryAsync(QueueItemStatus item, CancellationToken cancellationToken)
    {
        if (item.Attempts == 0 || !await AttemptRecord.RequestRetryAsync(Client, item.Path, cancellationToken))
            throw Conflict(item.Path, $"No failure of {item.Path} is recorded, so it has no delay to end. Nothing was changed.");
        return $"Requested a retry of {item.Path}." + (item.Consumer is { } consumer ? $" It starts if the attempt on {consumer} fails." : "");
    }

    /// <summary>Gives every parked item of a queue fresh attempts, and returns their number.</summary>
    public async Task<int> RetryParkedAsync(ZnodePath queue, CancellationToken cancellationToken)
    {
        if (await Client.ExistsAsync(queue, cancellationToken) is null)
            throw new CoordinationException(ErrorCode.NoNode, $"There is no queue {queue}. Nothing was changed.", queue);

        int count = 0;
        IReadOnlyList<string> records = await queues.ListAsync(AttemptRecord.DirectoryOf(queue), cancellationToken);
        foreach (string[] batch in records.Select(AttemptRecord.ItemNameOf).OfType<string>().Chunk(QueueSurvey.MaxRecords))
        {
            count += (await Task.WhenAll(batch.Select(name => AttemptRecord.UpdateAsync(
                Client, queue / name, static record => record.IsParked ? record.Retried() : null, cancellationToken)))).Count(static isRetried => isRetried);
        }

        return count > 0 ? count : throw Conflict(queue, $"No item of a queue at {queue} is parked. Nothing was changed.");
    }

    /// <summary>Deletes an item, and returns a message for the operator. An item in work needs <paramref name="force"/>.</summary>
    public async Task<string> DeleteAsync(QueueItemStatus seen, bool force, CancellationToken cancellationToken)
    {
        QueueItemStatus item = await FindAsync(seen.Path, seen.Stat.Czxid, cancellationToken);
        if (!force && item.Consumer is not null)
            throw InWork(item.Path);

        // Creating and deleting a znode in the transaction proves that it does not exist. If the lock's parent is missing, test that instead.
        for (ZnodePath? absent = force ? default(ZnodePath?) : item.Lock; ;)
        {
            IZnodeTransaction delete = Client.BeginTransaction().Delete(item.Path);
            TransactionOutcome outcome = await (absent is { } path ? delete.Create(path).Delete(path) : delete).TryCommitAsync(cancellationToken);
            if (outcome.Committed)
                break;
            absent = outcome switch
            {
                { FailedIndex: <= 0, Error: ErrorCode.NoNode } => throw Gone(item.Path),
                { FailedIndex: <= 0 } => throw AttemptRecord.Refusal(outcome.Error, item.Path),
                { Error: ErrorCode.NodeExists } => absent == item.Lock ? throw InWork(item.Path) : item.Lock,
                { Error: ErrorCode.NoNode } => absent?.Parent,

                // A full quota or an ACL refuses the proof, but must not keep an operator from deleting. The read below finds a late consumer.
                _ => default(ZnodePath?),
            };
        }

        QueueItemStatus after = await queues.ReadAttemptsAsync(item.Path, item.Stat, cancellationToken);

        // Ignore the outcome, because consumers remove a record that has no item.
        await Client.BeginTransaction().Delete(AttemptRecord.PathOf(item.Path)).TryCommitAsync(cancellationToken);
        return $"Deleted {item.Path}." + ((after.Consumer ?? item.Consumer) is { } consumer ? $" {consumer} was working on it, and was not stopped." : "");
    }

    private static CoordinationException Gone(ZnodePath path) =>
        new(ErrorCode.NoNode, $"There is no queue item {path}. A consumer may have completed it. Nothing was changed.", path);

    private static CoordinationException InWork(ZnodePath path) =>
        Conflict(path, $"A consumer has just taken {path}. Nothing was changed. To delete the item anyway, start again and confirm the warning.");

    private static CoordinationException Conflict(ZnodePath path, string message) => new(ErrorCode.BadVersion, message, path);
}
