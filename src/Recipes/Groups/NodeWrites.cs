using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Creates and updates the znode of a <c>PersistentNode</c>. If the reply to a write is lost, the method returns false, so that the caller
/// reads the znode again at once. Two lost replies in a row suggest that the write itself makes the server drop the connection, so the
/// method then throws and the caller retries after a delay.
/// </summary>
internal sealed class NodeWrites(RecipeContext context, ZnodePath path, PersistentNodeOptions options, NodeClaim claim)
{
    private readonly CreateOptions _create = new()
    {
        Kind = options.Ephemeral ? CreateKind.Ephemeral : CreateKind.Persistent,
        TimeToLive = options.TimeToLive,
        CreateParents = true,

        // The handle deletes its znode, so the parents are containers. Those of an ephemeral or TTL znode are so by default.
        TemporaryParentsUnder = options is { Ephemeral: false, TimeToLive: null } ? path : default(ZnodePath?),
    };

    private byte[]? _written;
    private bool _lacksReply;

    public bool HasReplaced { get; private set; }

    /// <summary>Resets the count of lost replies. Call it when the znode has reached the desired state.</summary>
    public void Settled() => _lacksReply = false;

    /// <summary>Whether the data needs no write. Without a TTL, that is the case if the znode already contains the data.</summary>
    /// <remarks>
    /// Several processes can maintain one TTL znode with different data, and would overwrite each other forever if they compared contents.
    /// With a TTL, each value is therefore written only once, even if the znode already contains it. That write also restarts the TTL.
    /// </remarks>
    public bool NeedsNoWrite(Znode znode, byte[] data) =>
        options.TimeToLive is null ? znode.Data.Span.SequenceEqual(data) : ReferenceEquals(_written, data);

    /// <summary>Creates the znode. Returns false if the caller must read the path again.</summary>
    public async Task<bool> TryCreateAsync(byte[] data, CancellationToken cancellationToken)
    {
        claim.Expect(context.Client.Session.Id);
        try
        {
            Znode znode = await context.Client.CreateAsync(path, data, _create, cancellationToken);
            claim.Confirm(znode.Stat);
            _written = data;
            return claim.Covers(znode);
        }
        catch (ZnodeExistsException)
        {
            // Another client created it first, or an earlier attempt did and its reply was lost.
            return false;
        }
        catch (Exception e) when (e is OutcomeUnknownException or SessionLostException or OperationCanceledException)
        {
            claim.Suspect(data);
            cancellationToken.ThrowIfCancellationRequested();
            if (e is OperationCanceledException || (e is OutcomeUnknownException && !IsFirstLoss()))
                throw;
            return false;
        }
    }

    /// <summary>Replaces the data. Returns false if the caller must read the path again.</summary>
    public async Task<bool> TrySetAsync(byte[] data, CancellationToken cancellationToken)
    {
        try
        {
            await SetAsync(data, cancellationToken);
            _written = data;
            return true;
        }
        catch (Exception e) when (e is ZnodeNotFoundException || (e is OutcomeUnknownException && IsFirstLoss()))
        {
            return false;
        }
    }

    private async Task SetAsync(byte[] data, CancellationToken cancellationToken)
    {
        try
        {
            await context.Client.SetAsync(path, data, expectedVersion: null, cancellationToken);
        }
        catch (AccessDeniedException) when (options.ReplacesIfDenied)
        {
            HasReplaced = true;
            IZnodeTransaction replacement = context.Client.BeginTransaction().Delete(path).Create(path, data, new() { Kind = _create.Kind });
            if (!(await replacement.TryCommitAsync(cancellationToken)).Committed)
                throw;
        }
    }

    private bool IsFirstLoss() => !Interlocked.Exchange(ref _lacksReply, true);
}
