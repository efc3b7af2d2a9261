using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>
/// Implements <see cref="CreateOptions.RefuseValuesInParents"/>. A stat does not show that a znode is a container, so only its creator
/// can refuse a write. A write to any other znode is not delayed. Repeating the current value is allowed, because recipes raise a version
/// that way.
/// </summary>
internal static class ParentValues
{
    public static ValueTask CheckAsync(ZnodeOperations operations, ZnodePath path, byte[]? data, CancellationToken cancellationToken) =>
        operations.Parents.RefusesValues && data is { Length: > 0 } && operations.Parents.FindRefusing(path) is { } parent
            ? RefuseAsync(operations, parent, data, cancellationToken)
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

    private static async ValueTask RefuseAsync(ZnodeOperations operations, OwnedParent parent, byte[] data, CancellationToken cancellationToken)
    {
        if (await ReadTemporaryAsync(operations, parent, cancellationToken) is not { } container)
        {
            operations.Parents.Forget(parent);
        }
        else if (!container.Data.Span.SequenceEqual(data))
        {
            throw new InvalidOperationException(OneLine(
                $"Cannot store a value in {parent.Path}, because this client created that znode as a temporary parent, which the servers delete "
                + $"after its last child. Create {parent.Path} before you acquire a lock or create a znode there, set "
                + "CreateOptions.PersistentParents, or use another path."));
        }
    }

    /// <summary>Returns the znode if it is still this client's container. A persistent child does not save a value, because it can be deleted.</summary>
    private static async Task<Znode?> ReadTemporaryAsync(ZnodeOperations operations, OwnedParent parent, CancellationToken cancellationToken)
    {
        try
        {
            await operations.SyncAsync(parent.Path, cancellationToken);
            Znode? znode = await operations.TryGetAsync(parent.Path, cancellationToken);
            return znode?.Stat.Czxid == parent.Czxid ? znode : null;
        }
        catch (AccessDeniedException)
        {
            // Nothing shows that the value would be lost, so the server decides.
            return null;
        }
    }
}
