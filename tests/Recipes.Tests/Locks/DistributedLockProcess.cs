using Coordination.Client;

namespace Coordination.Recipes.Tests;

/// <summary>
/// Imitates a contender of DistributedLock.ZooKeeper 1.0: an empty sequential znode with no unique prefix. Its parent is persistent and is
/// deleted by a release that leaves it empty. It counts only siblings with a known prefix.
/// </summary>
/// <param name="client">The client that sends its requests.</param>
/// <param name="path">The path of the lock.</param>
/// <param name="kind">The prefix before the sequence number.</param>
/// <param name="blockedBy">The prefixes of earlier contenders that block it.</param>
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

    /// <summary>Returns whether no earlier contender with a known prefix exists.</summary>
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
