using System.Text;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// A member's ephemeral child of the assignment's znode, with its identity. That znode is a container, so the server deletes it after the
/// last member has stopped or crashed.
/// </summary>
internal sealed class AssignmentReference(ICoordinationClient client, ZnodePath assignment, string member, string identity)
{
    private static readonly CreateOptions Ephemeral = new() { Kind = CreateKind.Ephemeral, CreateParents = true, RefuseValuesInParents = false };
    private static readonly DeleteOptions Guaranteed = new() { Guaranteed = true };

    private ZnodePath? _path;
    private long _session;
    private long? _container;
    private int _count;

    public static bool IsName(string name) => name.Split('.') is [var id, _, _] && Guid.TryParse(id, out _);

    public static string MemberOf(string name) => name.Split('.')[0];

    /// <summary>Tries to free the quota of an empty container. The server takes minutes, and keeps one that never had a child.</summary>
    /// <returns>False if the znode is in use.</returns>
    public static async Task<bool> FreeAsync(ICoordinationClient client, ZnodePath path, CancellationToken cancellationToken)
    {
        ZnodeStat? stat = await client.ExistsAsync(path, cancellationToken);
        return stat is { DataLength: 0, NumChildren: 0, EphemeralOwner: 0 } empty
            ? (await client.BeginTransaction().Delete(path, empty.Version).TryCommitAsync(cancellationToken)).Error != ErrorCode.NotEmpty
            : stat is null;
    }

    /// <summary>Creates the child and its parents, unless this session has done so since the view's container was created.</summary>
    public async Task AddAsync(PartitionGroupView view, CancellationToken cancellationToken)
    {
        long session = client.Session.Id;
        if (_session != session)
            await RemoveAsync(cancellationToken);
        if (view.Created != 0 && _container == view.Created)
            return;

        // Each child has a new name, because the deletion of the previous one can still be pending.
        // The last number is 0, because release 0.11.0 shows the owners only if a name ends with it.
        _path ??= assignment / Invariant($"{member}.{Interlocked.Increment(ref _count)}.0");
        _session = session;
        try
        {
            await client.CreateAsync(_path.Value, Encoding.UTF8.GetBytes(identity), Ephemeral, cancellationToken);
        }
        catch (ZnodeExistsException)
        {
            // An earlier call created it, before the view had the container or before a lost reply.
        }
        catch (CoordinationException e) when (e.Code == ErrorCode.QuotaExceeded)
        {
            PerClient<QuotaRefusals>.Of(client).WriteFailed(e);

            // Another member's child is enough.
            if (!await FreeAsync(client, assignment, cancellationToken))
                return;

            await FreeAsync(client, assignment.Parent, cancellationToken);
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

    private async Task DeleteAsync(ZnodePath path)
    {
        using IDisposable quiet = CoordinationDiagnostics.SuppressRootSpans();
        Task deletion = Task.Run(async () => await client.DeleteAsync(path, expectedVersion: null, Guaranteed, CancellationToken.None));
        await deletion.ConfigureAwait(RetryRules.NoThrow);
    }
}
