using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json.Serialization.Metadata;
using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>A znode whose JSON data has been deserialized.</summary>
/// <typeparam name="T">The type of the value.</typeparam>
/// <param name="Path">The path of the znode.</param>
/// <param name="Value">The value, or <see langword="null"/> if the data is empty or JSON <c>null</c>.</param>
/// <param name="Stat">The metadata of the znode. Pass its version to <c>TrySetAsync</c> for a conditional update.</param>
public sealed record Znode<T>(ZnodePath Path, T? Value, ZnodeStat Stat);

/// <summary>
/// Extension methods that write znode data as text, and read and write it as JSON. The JSON methods use source-generated
/// <see cref="JsonTypeInfo{T}"/> metadata instead of reflection, so they support trimming and Native AOT.
/// </summary>
public static class TypedZnodeExtensions
{
    /// <summary>Creates a znode that contains a value as JSON.</summary>
    /// <typeparam name="T">The type of the value.</typeparam>
    /// <param name="client">The client.</param>
    /// <param name="path">The path of the znode.</param>
    /// <param name="value">The value.</param>
    /// <param name="type">The JSON serialization metadata for the type.</param>
    /// <param name="options">See <see cref="ICoordinationClient.CreateAsync"/>.</param>
    /// <param name="cancellationToken">See <see cref="ICoordinationClient.CreateAsync"/>.</param>
    /// <returns>The created znode. Its path includes any sequence number or prefix that was added.</returns>
    public static ValueTask<Znode> CreateAsync<T>(
        this ICoordinationClient client,
        ZnodePath path,
        T value,
        JsonTypeInfo<T> type,
        CreateOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        return client.CreateAsync(path, ZnodeData.Json(value, type), options, cancellationToken);
    }

    /// <summary>Reads a znode and deserializes its JSON data.</summary>
    /// <typeparam name="T">The type of the value.</typeparam>
    /// <param name="client">The client.</param>
    /// <param name="path">The path of the znode.</param>
    /// <param name="type">The JSON serialization metadata for the type.</param>
    /// <param name="cancellationToken">A token that cancels the wait for the result.</param>
    /// <returns>The value and metadata, or <see langword="null"/> if the znode does not exist.</returns>
    /// <exception cref="InvalidDataException">The data cannot be deserialized as the requested type.</exception>
    public static async ValueTask<Znode<T>?> TryGetAsync<T>(
        this ICoordinationClient client, ZnodePath path, JsonTypeInfo<T> type, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        await LeaveContext.Now();
        return await client.TryGetAsync(path, cancellationToken) is { } znode ? new(znode.Path, znode.Read(type), znode.Stat) : null;
    }

    /// <summary>Replaces the data of a znode with a value as JSON.</summary>
    /// <typeparam name="T">The type of the value.</typeparam>
    /// <param name="client">The client.</param>
    /// <param name="path">The path of the znode.</param>
    /// <param name="value">The new value.</param>
    /// <param name="type">The JSON serialization metadata for the type.</param>
    /// <param name="expectedVersion">The version that the znode must have, or <see langword="null"/> to accept any version.</param>
    /// <param name="cancellationToken">A token that cancels the wait for the result.</param>
    /// <returns>The updated metadata of the znode.</returns>
    /// <exception cref="ZnodeNotFoundException">The znode does not exist.</exception>
    /// <exception cref="VersionMismatchException">The znode's version does not match the expected version.</exception>
    /// <exception cref="OutcomeUnknownException">
    /// The connection was lost while the request was in flight. The write may have been applied, even if you passed an expected version.
    /// </exception>
    public static ValueTask<ZnodeStat> SetAsync<T>(
        this ICoordinationClient client,
        ZnodePath path,
        T value,
        JsonTypeInfo<T> type,
        int? expectedVersion = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        return client.SetAsync(path, ZnodeData.Json(value, type), expectedVersion, cancellationToken);
    }

    /// <summary>Replaces the data of a znode with a value as JSON if the znode has the expected version.</summary>
    /// <typeparam name="T">The type of the value.</typeparam>
    /// <param name="client">The client.</param>
    /// <param name="path">The path of the znode.</param>
    /// <param name="value">The new value.</param>
    /// <param name="type">The JSON serialization metadata for the type.</param>
    /// <param name="expectedVersion">The version that the znode must have.</param>
    /// <param name="cancellationToken">A token that cancels the wait for the result.</param>
    /// <returns>The updated metadata of the znode, or <see langword="null"/> if the version did not match.</returns>
    /// <exception cref="ZnodeNotFoundException">The znode does not exist.</exception>
    /// <exception cref="OutcomeUnknownException">
    /// The connection was lost while the request was in flight. The write may have been applied.
    /// </exception>
    public static ValueTask<ZnodeStat?> TrySetAsync<T>(
        this ICoordinationClient client,
        ZnodePath path,
        T value,
        JsonTypeInfo<T> type,
        int expectedVersion,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        return client.TrySetAsync(path, ZnodeData.Json(value, type), expectedVersion, cancellationToken);
    }

    // The text overloads are extension methods, so that a call with null or default data still binds to the client's own methods.
    // OverloadResolutionPriority prefers the text overloads to the JSON ones when an argument such as new() fits both. That attribute only
    // ranks methods of the same class, so both sets of overloads must stay in this class.

    /// <summary>Creates a znode that contains text as UTF-8. See <see cref="ICoordinationClient.CreateAsync"/>.</summary>
    /// <param name="client">The client.</param>
    /// <param name="path">The path of the znode.</param>
    /// <param name="text">The text. Read it with <see cref="Znode.ReadText"/>.</param>
    /// <param name="options">The create options, or <see langword="null"/> to use the defaults.</param>
    /// <param name="cancellationToken">A token that cancels the wait for the result.</param>
    /// <returns>The created znode. Its path includes any sequence number or prefix that was added.</returns>
    [OverloadResolutionPriority(1)]
    public static ValueTask<Znode> CreateAsync(
        this ICoordinationClient client, ZnodePath path, string text, CreateOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        return client.CreateAsync(path, Utf8(text), options, cancellationToken);
    }

    /// <summary>Replaces the data of a znode with text as UTF-8. See <see cref="ICoordinationClient.SetAsync"/>.</summary>
    /// <param name="client">The client.</param>
    /// <param name="path">The path of the znode.</param>
    /// <param name="text">The text. Read it with <see cref="Znode.ReadText"/>.</param>
    /// <param name="expectedVersion">The version that the znode must have, or <see langword="null"/> to accept any version.</param>
    /// <param name="cancellationToken">A token that cancels the wait for the result.</param>
    /// <returns>The updated metadata of the znode.</returns>
    [OverloadResolutionPriority(1)]
    public static ValueTask<ZnodeStat> SetAsync(
        this ICoordinationClient client, ZnodePath path, string text, int? expectedVersion = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        return client.SetAsync(path, Utf8(text), expectedVersion, cancellationToken);
    }

    /// <summary>Replaces the data of a znode with text as UTF-8 if the znode has the expected version.</summary>
    /// <param name="client">The client.</param>
    /// <param name="path">The path of the znode.</param>
    /// <param name="text">The text. Read it with <see cref="Znode.ReadText"/>.</param>
    /// <param name="expectedVersion">The version that the znode must have.</param>
    /// <param name="cancellationToken">A token that cancels the wait for the result.</param>
    /// <returns>The updated metadata of the znode, or <see langword="null"/> if the version did not match.</returns>
    [OverloadResolutionPriority(1)]
    public static ValueTask<ZnodeStat?> TrySetAsync(
        this ICoordinationClient client, ZnodePath path, string text, int expectedVersion, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        return client.TrySetAsync(path, Utf8(text), expectedVersion, cancellationToken);
    }

    /// <summary>Adds an operation that creates a znode with text as UTF-8. See <see cref="IZnodeTransaction.Create"/>.</summary>
    /// <param name="transaction">The transaction.</param>
    /// <param name="path">The path of the znode.</param>
    /// <param name="text">The text. Read it with <see cref="Znode.ReadText"/>.</param>
    /// <param name="options">The create options, or <see langword="null"/> to use the defaults.</param>
    /// <returns>This transaction, so that calls can be chained.</returns>
    public static IZnodeTransaction Create(this IZnodeTransaction transaction, ZnodePath path, string text, CreateOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(transaction);
        return transaction.Create(path, Utf8(text), options);
    }

    /// <summary>Adds an operation that replaces the data of a znode with text as UTF-8.</summary>
    /// <param name="transaction">The transaction.</param>
    /// <param name="path">The path of the znode.</param>
    /// <param name="text">The text. Read it with <see cref="Znode.ReadText"/>.</param>
    /// <param name="expectedVersion">The version that the znode must have, or <see langword="null"/> to accept any version.</param>
    /// <returns>This transaction, so that calls can be chained.</returns>
    public static IZnodeTransaction Set(this IZnodeTransaction transaction, ZnodePath path, string text, int? expectedVersion = null)
    {
        ArgumentNullException.ThrowIfNull(transaction);
        return transaction.Set(path, Utf8(text), expectedVersion);
    }

    private static byte[] Utf8(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        return Encoding.UTF8.GetBytes(text);
    }
}
