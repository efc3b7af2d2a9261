using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Writes the persistent znode of a shared value or a counter. The first write creates it.</summary>
internal sealed class ValueZnode(ICoordinationClient client, ZnodePath path, ValueFormat format)
{
    private static readonly CreateOptions WithParents = new() { CreateParents = true };

    /// <summary>Whether a znode was created as the parent of other names, and has no value of its own.</summary>
    public static bool IsOnlyParent(ZnodeStat stat) => stat is { DataLength: 0, Version: 0, Cversion: not 0 };

    /// <summary>Writes regardless of the current value.</summary>
    public async Task<ZnodeStat> SetAsync(ReadOnlyMemory<byte> data, CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                return await client.SetAsync(path, data, expectedVersion: null, cancellationToken);
            }
            catch (ZnodeNotFoundException)
            {
                if (await TryWriteAsync(version: null, data, cancellationToken) is { } created)
                    return created;
            }
        }
    }

    /// <summary>Writes if the znode still has a version, or is still missing if that is null. Otherwise, returns null.</summary>
    public async Task<ZnodeStat?> TryWriteAsync(int? version, ReadOnlyMemory<byte> data, CancellationToken cancellationToken)
    {
        try
        {
            return version is { } expected
                ? await client.TrySetAsync(path, data, expected, cancellationToken)
                : await CreateAsync(data, cancellationToken);
        }
        catch (Exception e) when (e is ZnodeExistsException or ZnodeNotFoundException)
        {
            return null;
        }
    }

    private async Task<ZnodeStat> CreateAsync(ReadOnlyMemory<byte> data, CancellationToken cancellationToken)
    {
        ZnodeStat created = (await client.CreateAsync(path, data, WithParents, cancellationToken)).Stat;
        if (!format.IsAmbiguousAtVersionZero(data.Span))
            return created;

        try
        {
            return await client.TrySetAsync(path, data, created.Version, cancellationToken) ?? created;
        }
        catch (CoordinationException)
        {
            // The value is stored, so the write must not be reported as failed.
            return created;
        }
    }
}
