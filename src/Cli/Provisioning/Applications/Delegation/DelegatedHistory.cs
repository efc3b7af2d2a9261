using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Cli.Applications;

/// <summary>Brings the history of a delegated root under the root's ACL.</summary>
internal sealed class DelegatedHistory(Administration admin, ZnodePath root)
{
    /// <summary>More than the create and the delete of one znode add to a transaction, apart from its data and paths.</summary>
    private const int BytesPerZnode = 256;

    private readonly ConfigurationHistory _history = new(admin.Client, root);

    /// <summary>Returns the consequence that the user must confirm, or null.</summary>
    public async Task<string?> PlanAsync(CancellationToken cancellationToken) => await FindMoveAsync(cancellationToken) is { DropsRevisions: true } move
        ? $"The history of {root} is too large to move into that root, so only its newest {Formats.Count(move.Kept, "revision")} can be kept."
        : null;

    public async Task MoveInsideAsync(CancellationToken cancellationToken)
    {
        if (await FindMoveAsync(cancellationToken) is not { } move)
            return;

        if (move.DropsRevisions)
            await _history.TrimAsync(move.Directory, move.Kept, cancellationToken);
        if (await new HistoryMove(admin.Client, root).TryMoveAsync(move.Directory, cancellationToken) == move.Directory)
            admin.Output.Warning($"The role --config cannot use the history at {move.Directory}, because it could not be moved. Run the command again.");
    }

    /// <summary>An old value has the ACL of its znode. In the JSON layout, that znode is the root, so old values do not inherit.</summary>
    public async Task UpdateOldDocumentsAsync(Func<IReadOnlyList<Acl>, IReadOnlyList<Acl>> change, CancellationToken cancellationToken)
    {
        HistoryHead head = await _history.ReadHeadAsync(cancellationToken);
        if (head.State?.Layout != ConfigurationLayout.JsonDocument)
            return;

        foreach (WalkedZnode value in (await admin.Acls.ReadTreeAsync(head.Path, cancellationToken)).Where(static znode => znode.Depth == 2))
            await admin.Acls.ChangeAsync(value.Path, change, cancellationToken);
    }

    /// <summary>A history moves in one transaction. Returns null if there is none outside the root.</summary>
    private async Task<Move?> FindMoveAsync(CancellationToken cancellationToken)
    {
        HistoryHead head = await _history.ReadHeadAsync(cancellationToken);
        if (head.Stat is null || head.Path.IsAtOrBelow(root))
            return null;

        long[] newestFirst =
        [
            .. from znode in await admin.Acls.ReadTreeAsync(head.Path, cancellationToken)
               where znode.Depth > 0
               group znode by (znode.Depth == 1 ? znode.Path : znode.Path.Parent) into revision
               orderby revision.Key descending
               select revision.Sum(static znode => (long)znode.Stat.DataLength + BytesPerZnode + (2 * znode.Path.Value.Length)),
        ];
        long room = admin.Client.MaxRequestSize;
        int kept = newestFirst.TakeWhile(size => (room -= size) > 0).Count();
        return new(head.Path, kept, kept < newestFirst.Length);
    }

    private sealed record Move(ZnodePath Directory, int Kept, bool DropsRevisions);
}
