using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Keeps a <see cref="QueueIndex"/> current by reading only what has changed, and deletes the attempt records that have lost their item.
/// It is not thread-safe. A change stays pending until it is applied, so a refresh can fail or be canceled at any step.
/// </summary>
/// <param name="seen">Receives names of the queue's children, and whether those are all of them.</param>
internal sealed class QueueMirror(RecipeContext context, QueueLayout layout, RetrySchedule retries, Action<IReadOnlyList<string>, bool> seen)
{
    private const int BatchSize = 100;

    private readonly Dictionary<string, Parts> _changed = new(StringComparer.Ordinal);
    private Parts _toList;
    private long _queueZxid;

    [Flags]
    private enum Parts
    {
        None = 0,
        Item = 1,
        Lock = 2,
        Record = 4,
    }

    public QueueIndex Index { get; } = new(layout.Kind, retries);

    /// <summary>Notes changed paths. Null means that any znode may have changed.</summary>
    public void Note(IReadOnlyCollection<ZnodePath>? paths)
    {
        if (paths is null)
        {
            _toList = Parts.Item | Parts.Lock | Parts.Record;
            _changed.Clear();

            // A listing does not show that a name belongs to a new znode.
            foreach (BacklogEntry entry in Index.Entries.Where(static entry => entry.IsInUse || entry.Zxids is not null))
                Note(entry.Name, Parts.Item | Parts.Record);
        }

        foreach (ZnodePath path in paths ?? [])
        {
            _toList |= PartUnder(path);
            Parts part = path.IsRoot ? Parts.None : PartUnder(path.Parent);
            if (part != Parts.None && (part == Parts.Record ? AttemptRecord.ItemNameOf(path.Name) : path.Name) is { } name)
                Note(name, part);
        }
    }

    /// <summary>Takes back an entry that was in use. Unless it was completed, it counts as locked until its lock has been read.</summary>
    /// <param name="isExact">See <see cref="QueueChanges.IsExact"/>.</param>
    public void Return(BacklogEntry entry, ClaimResult result, bool isExact)
    {
        bool hasChanged = entry.Return(result);
        if (result.IsCompleted && Index.Find(entry.Name) == entry)
        {
            Index.Remove(entry.Name);
            Index.SetLocked(entry.Name, isLocked: false);
            return;
        }

        Index.SetLocked(entry.Name, isLocked: true);
        if (isExact || hasChanged)
            Note(entry.Name, hasChanged ? Parts.Item | Parts.Lock : Parts.Lock);
        else
            _toList |= Parts.Lock;
    }

    public async Task RefreshAsync(CancellationToken cancellationToken)
    {
        while (_toList != Parts.None || _changed.Count > 0)
        {
            await ListAsync(cancellationToken);
            foreach (KeyValuePair<string, Parts>[] batch in _changed.ToList().Chunk(BatchSize))
            {
                await ReadAsync(batch, cancellationToken);
                foreach ((string name, _) in batch)
                    _changed.Remove(name);
            }

            // Release the room of a large batch, which each later enumeration would walk through.
            _changed.TrimExcess();
        }
    }

    private Parts PartUnder(ZnodePath parent) =>
        parent == layout.Items ? Parts.Item : parent == layout.Locks ? Parts.Lock : parent == layout.Records ? Parts.Record : Parts.None;

    private void Note(string name, Parts parts)
    {
        if (Index.Find(name) is not { IsInUse: true } entry)
            _changed[name] = _changed.GetValueOrDefault(name) | parts;
        else if (parts.HasFlag(Parts.Item))
            entry.MissChange();
    }

    private async Task ListAsync(CancellationToken cancellationToken)
    {
        if (_toList.HasFlag(Parts.Lock))
            Index.SetLocks(await context.Client.NamesAsync(layout.Locks, cancellationToken));
        if (_toList.HasFlag(Parts.Item))
            await ListItemsAsync(cancellationToken);
        if (_toList.HasFlag(Parts.Record))
            await ListRecordsAsync(cancellationToken);
        _toList = Parts.None;
    }

    private async Task ListRecordsAsync(CancellationToken cancellationToken)
    {
        try
        {
            IReadOnlyList<string> records = await context.Client.NamesAsync(layout.Records, cancellationToken);
            foreach (string name in records.Select(AttemptRecord.ItemNameOf).OfType<string>())
                Note(name, Parts.Record);
        }
        catch (AccessDeniedException)
        {
            // The queue works without records.
        }
    }

    private async Task ListItemsAsync(CancellationToken cancellationToken)
    {
        ZnodeChildren children;
        try
        {
            children = await context.Client.GetChildrenAsync(layout.Items, cancellationToken);
        }
        catch (ZnodeNotFoundException)
        {
            children = new(layout.Items, [], default);
        }

        // A queue that was deleted and created again reuses its names.
        HashSet<string> kept = new(children.Stat.Czxid == _queueZxid ? children.Names : [], StringComparer.Ordinal);
        _queueZxid = children.Stat.Czxid;
        foreach (BacklogEntry gone in Index.Entries.Where(entry => !kept.Contains(entry.Name)).ToList())
        {
            Index.Remove(gone.Name);
            if (gone.Record is not null)
                Note(gone.Name, Parts.Record);
        }

        foreach (string name in children.Names)
            Index.Add(name);
        seen(children.Names, true);
    }

    private async Task ReadAsync(KeyValuePair<string, Parts>[] batch, CancellationToken cancellationToken)
    {
        List<(string Name, Parts Parts)> unclear = [];
        foreach ((string name, Parts parts) in batch)
        {
            // A new name is almost always a new item. If it is not, the attempt to lock it shows that.
            if (parts != Parts.Item || Index.Find(name) is not null)
                unclear.Add((name, parts));
            else if (Index.Add(name) is null)
                seen([name], false);
        }

        if (unclear.Count == 0)
            return;

        // An item that changed together with its lock has almost always been completed, so the same request can read it without a cost.
        string[] ended = [.. unclear.Where(one => one.Parts.HasFlag(Parts.Item | Parts.Lock) && Index.Find(one.Name) is not null).Select(static one => one.Name)];
        ZnodePath[] paths =
        [
            .. unclear.SelectMany(one => new[] { layout.Locks / one.Name, AttemptRecord.PathOf(layout.Items / one.Name) }),
            .. ended.Select(name => layout.Items / name),
        ];
        IReadOnlyList<Znode?>? znodes = null;
        try
        {
            znodes = await context.Client.GetManyAsync(paths, cancellationToken);
            for (int i = 0; i < unclear.Count; i++)
                Index.SetLocked(unclear[i].Name, znodes[2 * i] is not null);
        }
        catch (AccessDeniedException)
        {
            _toList |= Parts.Lock;
        }

        // The record of an item that is in work is read again when its lock is gone.
        Znode?[] records = [.. unclear.Select((_, i) => znodes?[2 * i] is null ? znodes?[(2 * i) + 1] : null)];
        ZnodeStat?[] items = await Task.WhenAll(unclear.Select((one, i) => znodes is not null && Array.IndexOf(ended, one.Name) is >= 0 and var read
            ? Task.FromResult(znodes[(2 * unclear.Count) + read]?.Stat)
            : StatAsync(one.Name, one.Parts, records[i], cancellationToken)));
        await Task.WhenAll([.. unclear.Select((one, i) => Apply(one.Name, items[i], records[i]) ? Task.CompletedTask : DeleteAsync(records[i], cancellationToken))]);
    }

    /// <returns>Null if the item is missing, or the default value if nothing new is known about it.</returns>
    private async Task<ZnodeStat?> StatAsync(string name, Parts parts, Znode? record, CancellationToken cancellationToken) =>
        parts.HasFlag(Parts.Item) || (record is not null && Index.Find(name)?.Zxids is null)
            ? await context.Client.StatOrZerosAsync(layout.Items / name, cancellationToken)
            : default(ZnodeStat);

    /// <returns>False if the record, if any, has lost its item.</returns>
    private bool Apply(string name, ZnodeStat? item, Znode? record)
    {
        if (item is not { } stat)
        {
            Index.Remove(name);
            return false;
        }

        if ((stat.Czxid == 0 ? Index.Find(name) : Index.Update(name, stat)) is not { } entry)
            return true;
        bool isCurrent = entry.SeeRecord(record);
        Index.Place(entry);
        return isCurrent;
    }

    /// <summary>Ignores a failure. The next listing finds the record again.</summary>
    private async Task DeleteAsync(Znode? record, CancellationToken cancellationToken)
    {
        if (record is null || AttemptRecord.Read(record.Data.Span) is null)
            return;
        Task deletion = context.Client.DeleteAsync(record.Path, record.Stat.Version, options: null, cancellationToken).AsTask();
        await deletion.ConfigureAwait(RetryRules.NoThrow);
    }
}
