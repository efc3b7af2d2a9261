using System.Text.Json;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Moves a history that is outside its root's chroot or ACL to where it belongs, in one transaction.</summary>
internal sealed class HistoryMove(ICoordinationClient client, ZnodePath root)
{
    private readonly AclTree _acls = new(client);
    private readonly List<TransactionStep> _steps = [];

    /// <returns>The history's directory afterwards. A history stays usable in its place if the move is denied or too large.</returns>
    public async Task<ZnodePath> TryMoveAsync(ZnodePath directory, CancellationToken cancellationToken)
    {
        try
        {
            return await MoveAsync(directory, cancellationToken);
        }
        catch (Exception e) when (e is CoordinationException or InvalidDataException or TimeoutException)
        {
            return directory;
        }
    }

    private async Task<ZnodePath> MoveAsync(ZnodePath directory, CancellationToken cancellationToken)
    {
        if (directory.IsAtOrBelow(root))
            return directory;

        var placement = new HistoryPlacement(_acls, root);
        ZnodePath target = await placement.ChooseAsync(cancellationToken);
        if (await _acls.GetStoredAsync(target, cancellationToken) is not null)
            return directory;

        HistoryHead head = await new ConfigurationHistory(client, root).ReadHeadAsync(cancellationToken);
        if (head.Path != directory || head is not { State: { } state, Stat: { } stat })
            return directory;

        // The directory's mzxid identifies the writes of the newest revision, and the move changes it. BasedOn can cover those writes
        // instead, unless that would hide an unrecorded one.
        SubtreeSnapshot keys = await SubtreeSnapshot.ReadAsync(client, [root], cancellationToken);
        bool hidesWrite = keys.Znodes.Any(znode => znode.Stat.Mzxid > state.BasedOn && znode.Stat.Mzxid < stat.Mzxid);
        state = state with
        {
            BasedOn = hidesWrite ? state.BasedOn : stat.Mzxid,
            InheritsRootAcl = await placement.InheritsRootAclAsync(new(target), cancellationToken),
        };

        bool inherits = await placement.GetRevisionAclAsync(new(target), cancellationToken) is { } acl && AclTree.IsOpen(acl);
        IReadOnlyList<Acl> inherited = inherits ? (await _acls.GetEffectiveAsync(root, cancellationToken)).Entries : Acl.Open;
        if (await _acls.GetStoredAsync(target.Parent, cancellationToken) is null)
            _steps.Add(new(OpCode.Create, target.Parent, Acl: inherits ? Acl.Open : null));

        byte[] data = JsonSerializer.SerializeToUtf8Bytes(state, HistoryJson.Default.HistoryState);
        await AddCopyAsync(directory, target, data, HistoryPlacement.ForRevisions(inherited), cancellationToken);

        // Under a directory that keeps its own ACL, open revisions would inherit that one instead of the root's.
        if (!AclTree.IsOpen(_steps[^1].Acl!))
            inherited = Acl.Open;
        foreach (string name in (await client.GetChildrenAsync(directory, cancellationToken)).Names)
            await AddRevisionAsync(directory / name, target / name, inherited, cancellationToken);
        _steps.Add(new(OpCode.Delete, directory, Version: stat.Version));

        IZnodeTransaction move = _steps.Aggregate(client.BeginTransaction(), static (transaction, step) => step.AddTo(transaction));
        return (await move.TryCommitAsync(cancellationToken)).Committed ? target : directory;
    }

    private async Task AddRevisionAsync(ZnodePath from, ZnodePath to, IReadOnlyList<Acl> inherited, CancellationToken cancellationToken)
    {
        Znode revision = await ReadAsync(from, cancellationToken);
        HistoryEntry entry = HistoryJson.TryRead(revision, HistoryJson.Default.HistoryEntry) ?? throw ConfigurationHistory.Damaged(from);
        entry = entry with { Origin = entry.Origin ?? new(revision.Stat.Ctime, revision.Stat.Czxid) };
        byte[] data = JsonSerializer.SerializeToUtf8Bytes(entry, HistoryJson.Default.HistoryEntry);
        await AddCopyAsync(from, to, data, HistoryPlacement.ForRevisions(inherited), cancellationToken);

        // A copy of a damaged revision would look intact. The deletes below likewise fail unless each part still has version 0.
        ZnodeChildren parts = await client.GetChildrenAsync(from, cancellationToken);
        if (parts.Stat.Cversion != parts.Names.Count)
            throw ConfigurationHistory.Damaged(from);

        foreach (string name in parts.Names)
        {
            Znode part = await ReadAsync(from / name, cancellationToken);
            bool wasInherited = InheritedAcl.OfRecord(part.Path, inherited) is not null;
            await AddCopyAsync(part.Path, to / name, part.Data, wasInherited ? inherited : Acl.Open, cancellationToken);
            _steps.Add(new(OpCode.Delete, part.Path));
        }

        _steps.Add(new(OpCode.Delete, from, Version: revision.Stat.Version));
    }

    /// <param name="redundant">An ACL that the znode does not need in its new place, because it inherits the same readers.</param>
    private async Task AddCopyAsync(
        ZnodePath from, ZnodePath to, ReadOnlyMemory<byte> data, IReadOnlyList<Acl> redundant, CancellationToken cancellationToken)
    {
        IReadOnlyList<Acl> acl = (await client.GetAclAsync(from, cancellationToken)).Entries;
        _steps.Add(new(OpCode.Create, to, data, Acl: acl.SequenceEqual(redundant) ? Acl.Open : AclLookup.RequireComplete(acl, from)));
    }

    private async Task<Znode> ReadAsync(ZnodePath path, CancellationToken cancellationToken) =>
        await client.TryGetAsync(path, cancellationToken) ?? throw new ZnodeNotFoundException(path);
}
