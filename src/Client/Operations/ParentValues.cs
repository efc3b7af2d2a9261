using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>
/// Implements <see cref="CreateOptions.RefuseValuesInParents"/>. A stat does not show that a znode is a container, so only its creator
/// can refuse a write. A write to any other znode is not delayed.
/// </summary>
internal static class ParentValues
{
    public static ValueTask CheckAsync(ZnodeOperations operations, ZnodePath path, byte[]? data, CancellationToken cancellationToken) =>
        operations.Parents.RefusesValues && data is { Length: > 0 } && operations.Parents.FindRefusing(path) is { } parent
            ? RefuseAsync(operations, parent, cancellationToken)
            : default;

    public static async ValueTask CheckAsync(ZnodeOperations operations, MultiRequest request, CancellationToken cancellationToken)
    {
        if (!operations.Parents.RefusesValues)
            return;

        // A transaction that deletes a parent can write only to its replacement.
        HashSet<string>? deleted = null;
        foreach (MultiOperation operation in request.Operations)
        {
            if (operation.Type == OpCode.Delete)
                (deleted ??= new(StringComparer.Ordinal)).Add(operation.Path);
            else if (operation.Type == OpCode.SetData && deleted?.Contains(operation.Path) != true)
                await CheckAsync(operations, operations.Paths.FromServer(operation.Path), operation.Data, cancellationToken);
        }
    }

    private static async ValueTask RefuseAsync(ZnodeOperations operations, OwnedParent parent, CancellationToken cancellationToken)
    {
        if (await IsTemporaryAsync(operations, parent, cancellationToken))
        {
            throw new InvalidOperationException(OneLine(
                $"Cannot store a value in {parent.Path}, because that znode was created as the temporary parent of a lock, and the servers "
                + $"delete it after the release. Create {parent.Path} before you acquire the lock, or give the lock another path."));
        }

        operations.Parents.Forget(parent);
    }

    /// <summary>Whether the znode is still this client's container. A persistent child does not save a value, because it can be deleted.</summary>
    private static async Task<bool> IsTemporaryAsync(ZnodeOperations operations, OwnedParent parent, CancellationToken cancellationToken)
    {
        try
        {
            await operations.SyncAsync(parent.Path, cancellationToken);
            return (await operations.ExistsAsync(parent.Path, cancellationToken))?.Czxid == parent.Czxid;
        }
        catch (AccessDeniedException)
        {
            // Nothing shows that the value would be lost, so the server decides.
            return false;
        }
    }
}
