using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// A member's empty, ephemeral child of the assignment's znode. That znode is a container, so the server deletes it after the last member
/// has stopped or crashed.
/// </summary>
internal sealed class AssignmentReference(ICoordinationClient client, ZnodePath assignment, string member)
{
    private static readonly CreateOptions Ephemeral = new() { Kind = CreateKind.Ephemeral, CreateParents = true };
    private static readonly DeleteOptions Guaranteed = new() { Guaranteed = true };

    private ZnodePath? _path;
    private long _session;
    private long? _container;
    private int _count;

    /// <summary>Creates the child and its parents, unless this session has done so since the view's container was created.</summary>
    public async Task AddAsync(PartitionGroupView view, CancellationToken cancellationToken)
    {
        long session = client.Session.Id;
        if (_session != session)
            await RemoveAsync(cancellationToken);
        if (_container == view.Created)
            return;

        // Each child has a new name, because the deletion of the previous one can still be pending.
        _path ??= assignment / Invariant($"{member}.{Interlocked.Increment(ref _count)}");
        _session = session;
        try
        {
            await client.CreateAsync(_path.Value, default, Ephemeral, cancellationToken);
        }
        catch (ZnodeExistsException)
        {
            // An earlier call created it, before the view had the container or before a lost reply.
        }
        catch (CoordinationException e) when (e.Code == ErrorCode.QuotaExceeded)
        {
            await FreeParentsAsync(cancellationToken);
            throw;
        }

        _container = view.Created;
    }

    /// <summary>Deletes the child, and ignores a failure. The client retries in the background, and the child also ends with its session.</summary>
    public async Task RemoveAsync(CancellationToken cancellationToken)
    {
        if (_path is not { } path)
            return;

        _path = null;
        _container = null;
        await DeleteAsync(path).WaitAsync(cancellationToken);
    }

    /// <summary>Tries to free the quota of the empty containers. The server takes minutes, and keeps one that never had a child.</summary>
    public async Task FreeParentsAsync(CancellationToken cancellationToken)
    {
        try
        {
            foreach (ZnodePath path in (ZnodePath[])[assignment, assignment.Parent])
            {
                if (await client.ExistsAsync(path, cancellationToken) is { DataLength: 0, NumChildren: 0, EphemeralOwner: 0 } stat)
                    await client.BeginTransaction().Delete(path, stat.Version).CommitAsync(cancellationToken);
            }
        }
        catch (AccessDeniedException)
        {
            // Such a znode is not this member's.
        }
    }

    private async Task DeleteAsync(ZnodePath path)
    {
        using IDisposable quiet = CoordinationDiagnostics.SuppressRootSpans();
        Task deletion = Task.Run(async () => await client.DeleteAsync(path, expectedVersion: null, Guaranteed, CancellationToken.None));
        await deletion.ConfigureAwait(RetryRules.NoThrow);
    }
}
