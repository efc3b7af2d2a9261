using System.Text;
using System.Text.Json.Serialization.Metadata;
using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>Extension methods that write a value in one call, whether or not its znode exists.</summary>
/// <remarks>
/// A missing znode and its missing parents are created in one transaction, as persistent znodes with the client's default ACL. If several
/// clients write at the same time, every call succeeds and the last write wins.
/// </remarks>
public static class CreateOrSetExtensions
{
    private static readonly CreateOptions WithParents = new() { CreateParents = true };

    /// <summary>Writes text as UTF-8, creating the znode and its parents if they do not exist.</summary>
    /// <param name="client">The client.</param>
    /// <param name="path">The path of the znode.</param>
    /// <param name="text">The text. Read it with <see cref="Znode.ReadText"/>.</param>
    /// <param name="cancellationToken">A token that cancels the wait for the result.</param>
    /// <returns>The metadata of the znode after the write.</returns>
    /// <exception cref="OutcomeUnknownException">The connection was lost while the write was in flight. It may have been applied.</exception>
    public static ValueTask<ZnodeStat> CreateOrSetAsync(
        this ICoordinationClient client, ZnodePath path, string text, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(text);
        return client.CreateOrSetAsync(path, Encoding.UTF8.GetBytes(text), cancellationToken);
    }

    /// <summary>Writes a value as JSON, creating the znode and its parents if they do not exist.</summary>
    /// <typeparam name="T">The type of the value.</typeparam>
    /// <param name="client">The client.</param>
    /// <param name="path">The path of the znode.</param>
    /// <param name="value">The value.</param>
    /// <param name="type">The JSON serialization metadata for the type.</param>
    /// <param name="cancellationToken">A token that cancels the wait for the result.</param>
    /// <returns>The metadata of the znode after the write.</returns>
    /// <exception cref="OutcomeUnknownException">The connection was lost while the write was in flight. It may have been applied.</exception>
    public static ValueTask<ZnodeStat> CreateOrSetAsync<T>(
        this ICoordinationClient client, ZnodePath path, T value, JsonTypeInfo<T> type, CancellationToken cancellationToken = default) =>
        client.CreateOrSetAsync(path, ZnodeData.Json(value, type), cancellationToken);

    /// <summary>Writes data, creating the znode and its parents if they do not exist.</summary>
    /// <param name="client">The client.</param>
    /// <param name="path">The path of the znode.</param>
    /// <param name="data">The data.</param>
    /// <param name="cancellationToken">A token that cancels the wait for the result.</param>
    /// <returns>The metadata of the znode after the write.</returns>
    /// <exception cref="OutcomeUnknownException">The connection was lost while the write was in flight. It may have been applied.</exception>
    public static async ValueTask<ZnodeStat> CreateOrSetAsync(
        this ICoordinationClient client, ZnodePath path, ReadOnlyMemory<byte> data, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        await LeaveContext.Now();
        while (true)
        {
            try
            {
                return await client.SetAsync(path, data, expectedVersion: null, cancellationToken);
            }
            catch (ZnodeNotFoundException)
            {
                if (await TryCreateAsync(client, path, data, cancellationToken) is { } created)
                    return created.Stat;
            }
        }
    }

    private static async ValueTask<Znode?> TryCreateAsync(
        ICoordinationClient client, ZnodePath path, ReadOnlyMemory<byte> data, CancellationToken cancellationToken)
    {
        try
        {
            return await client.CreateAsync(path, data, WithParents, cancellationToken);
        }
        catch (ZnodeExistsException)
        {
            // Another client created it in the meantime.
            return null;
        }
    }
}
