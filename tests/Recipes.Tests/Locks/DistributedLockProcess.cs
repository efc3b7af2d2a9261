using Coordination.Client;

namespace Coordination.Recipes.Tests;

/// <summary>
/// Imitates a contender of DistributedLock.ZooKeeper 1.0: an empty sequential znode with no unique prefix. Its parent is persistent, and
/// the last release deletes it. <c>kind</c> is the contender's name prefix, and <c>blockedBy</c> lists the prefixes of the earlier
/// contenders that block it.
/// </summary>
internal sealed class DistributedLockProcess(ICoordinationClient client, string path, string kind = "lock-", params string[] blockedBy)
{
    private readonly string[] _blockedBy = blockedBy.Length == 0 ? [kind] : blockedBy;
    private string? _name;

    /// <summary>Creates the contender's znode, and returns whether it holds the lock immediately.</summary>
    public async Task<bool> EnterAsync()
    {
        if (await client.ExistsAsync(path) is null)
            await client.CreateAsync(path);
        _name = (await client.CreateAsync($"{path}/{kind}", default, new() { Kind = CreateKind.EphemeralSequential })).Path.Name;
        return await HoldsAsync();
    }

    /// <summary>Returns true if no earlier contender has a prefix that blocks this one.</summary>
    public async Task<bool> HoldsAsync() => !(await client.GetChildrenAsync(path)).Names.Any(name =>
        Array.Exists(_blockedBy, known => name.StartsWith(known, StringComparison.Ordinal) && name.Length == known.Length + 10)
        && string.CompareOrdinal(name[^10..], _name![^10..]) < 0);

    /// <summary>Releases the lock, and deletes the parent if it is empty.</summary>
    public async Task LeaveAsync()
    {
        await client.DeleteAsync($"{path}/{_name}");
        try
        {
            await client.DeleteAsync(path);
        }
        catch (CoordinationException)
        {
            // The parent still has other contenders.
        }
    }
}
