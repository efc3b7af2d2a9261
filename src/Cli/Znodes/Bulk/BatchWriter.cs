using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Cli.Znodes;

internal enum WriteKind
{
    Create,
    Set,
    Delete,
}

/// <summary>One write for <see cref="BatchWriter"/>. A null version matches any version. A null ACL uses the client's default.</summary>
internal sealed record BatchedWrite(
    WriteKind Kind, ZnodePath Path, ReadOnlyMemory<byte> Data = default, int? Version = null, CreateOptions? Options = null);

/// <summary>Applies many writes in order, in transactions that stay far below the server's request limit.</summary>
/// <param name="client">The client to write with.</param>
/// <param name="progress">Advanced for each write that is applied or skipped.</param>
internal sealed class BatchWriter(ICoordinationClient client, ProgressLine? progress = null)
{
    private const int MaxWrites = 500;
    private const int MaxBytes = 128 * 1024;

    /// <summary>
    /// Decides whether to skip a write that the server rejected. If it is null or returns false, the rejection is thrown as a
    /// <see cref="CoordinationException"/>.
    /// </summary>
    public Func<BatchedWrite, ErrorCode, bool>? CanSkip { get; init; }

    /// <summary>The number of writes that are known to have been applied. It remains valid after a failure.</summary>
    public int Applied { get; private set; }

    /// <summary>Applies the writes in order. List parents first when creating, and children first when deleting.</summary>
    public async Task WriteAsync(IReadOnlyList<BatchedWrite> writes, CancellationToken cancellationToken)
    {
        // The batch size shrinks after a rejected write, so that repeated rejections do not keep resending large batches.
        int limit = MaxWrites;
        for (int start = 0; start < writes.Count;)
        {
            cancellationToken.ThrowIfCancellationRequested();
            int count = BatchLength(writes, start, limit);
            if (count == 1)
            {
                limit = await WriteOneAsync(writes[start]) ? 2 : 1;
            }
            else if (await CommitAsync(writes, start, count) is { Committed: false } outcome)
            {
                bool isFatal = outcome.FailedIndex >= 0 && CanSkip?.Invoke(writes[start + outcome.FailedIndex], outcome.Error) != true;
                if (isFatal)
                    throw Rejection(writes[start + outcome.FailedIndex], outcome.Error);
                limit = Math.Max(1, outcome.FailedIndex);
                continue;
            }
            else
            {
                Applied += count;
                limit = Math.Min(MaxWrites, limit * 2);
            }

            start += count;
            progress?.Advance(count);
        }
    }

    private static int BatchLength(IReadOnlyList<BatchedWrite> writes, int start, int limit)
    {
        long bytes = 0;
        int count = 0;
        for (; count < limit && start + count < writes.Count; count++)
        {
            BatchedWrite write = writes[start + count];
            bytes += 64 + (3L * write.Path.Value.Length)
                + write.Data.Length + (write.Options?.Acl?.Sum(static e => 32 + (3 * (e.Id?.Length ?? 0))) ?? 0);
            if (bytes > MaxBytes)
                break;
        }

        return Math.Max(1, count);
    }

    private static CoordinationException Rejection(BatchedWrite write, ErrorCode error) => error switch
    {
        ErrorCode.NoNode => new ZnodeNotFoundException(write.Kind == WriteKind.Create ? write.Path.Parent : write.Path),
        ErrorCode.NodeExists => new ZnodeExistsException(write.Path),
        ErrorCode.BadVersion => new VersionMismatchException(write.Path),
        ErrorCode.NotEmpty => new ZnodeNotEmptyException(write.Path),
        ErrorCode.NoAuth => new AccessDeniedException(write.Path),
        _ => new(error, $"The server rejected the write to {write.Path} ({error}).", write.Path),
    };

    // The commit is deliberately not cancelable, so that the Applied count stays exact.
    private ValueTask<TransactionOutcome> CommitAsync(IReadOnlyList<BatchedWrite> writes, int start, int count)
    {
        IZnodeTransaction transaction = client.BeginTransaction();
        for (int i = start; i < start + count; i++)
        {
            BatchedWrite write = writes[i];
            _ = write.Kind switch
            {
                WriteKind.Create => transaction.Create(write.Path, write.Data, write.Options),
                WriteKind.Set => transaction.Set(write.Path, write.Data, write.Version),
                _ => transaction.Delete(write.Path, write.Version),
            };
        }

        return transaction.TryCommitAsync(CancellationToken.None);
    }

    // Sends one write without a transaction, because a plain request can carry a slightly larger value.
    private async Task<bool> WriteOneAsync(BatchedWrite write)
    {
        try
        {
            if (write.Kind == WriteKind.Create)
                await client.CreateAsync(write.Path, write.Data, write.Options, CancellationToken.None);
            else if (write.Kind == WriteKind.Set)
                await client.SetAsync(write.Path, write.Data, write.Version, CancellationToken.None);
            else if (!await client.DeleteAsync(write.Path, write.Version, cancellationToken: CancellationToken.None))
                throw new ZnodeNotFoundException(write.Path);
            Applied++;
            return true;
        }
        catch (CoordinationException e) when (CanSkip?.Invoke(write, e.Code) == true)
        {
            return false;
        }
    }
}
