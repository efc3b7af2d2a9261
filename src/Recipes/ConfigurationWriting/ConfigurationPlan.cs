using System.Text;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes.Inspection;

namespace Coordination.Recipes;

/// <summary>Represents a change that is checked and ready for <see cref="ConfigurationWriter.CommitAsync"/>.</summary>
public sealed class ConfigurationPlan
{
    /// <summary>The size of an operation's header, its path length field, and its version or flags.</summary>
    private const int BytesPerOperation = 17;

    /// <summary>The encoded size of the open ACL (<c>world:anyone</c>).</summary>
    private const int BytesPerAcl = 27;

    internal ConfigurationPlan(StoredConfiguration before) => (Before, After, Changes, Steps) = (before, before.Snapshot, [], []);

    /// <param name="before">The state that the plan is based on.</param>
    /// <param name="desired">The data of every znode after the commit.</param>
    /// <param name="target">The keys and list marks that applications must read from those znodes, or null to accept any keys.</param>
    /// <param name="guarded">The znodes that must be unchanged at the commit, although the plan does not write them.</param>
    internal ConfigurationPlan(
        StoredConfiguration before,
        Dictionary<ZnodePath, ReadOnlyMemory<byte>> desired,
        Dictionary<string, string?>? target,
        IEnumerable<ZnodePath> guarded)
    {
        (Before, After) = (before, before.SnapshotOf(desired));

        // If the stored data is already invalid, allow a znode edit whose result is still invalid, so that damaged znodes can be repaired
        // one at a time.
        string? problem = target is null ? (before.Snapshot.Error is null ? After.Error : null)
            : After.Error ?? ConfigurationKeyChange.Between(target, After.Content.Entries)
                .Select(static wrong => $"The key '{wrong.Key}' cannot be stored so that applications read it back unchanged.")
                .FirstOrDefault();
        if (problem is not null)
            throw new CoordinationException(ErrorCode.BadArguments, $"{problem} Nothing was changed.", before.Root);

        Changes = ConfigurationKeyChange.Between(before.Snapshot.Content, After.Content);
        Steps = StepsOf(before, desired, [.. guarded]);
    }

    /// <summary>Gets the state that the plan is based on.</summary>
    public StoredConfiguration Before { get; }

    /// <summary>Gets the keys and znodes that the plan produces. The znodes have no metadata.</summary>
    public ConfigurationSnapshot After { get; }

    /// <summary>Gets the keys that change.</summary>
    public IReadOnlyList<ConfigurationKeyChange> Changes { get; }

    /// <summary>Gets a value indicating whether this plan rolls back past writes that the history did not record.</summary>
    public bool CrossesGap { get; internal set; }

    /// <summary>Gets the number of recorded changes that the plan undoes, or 0 if it is not a rollback.</summary>
    public int UndoneChangeCount { get; internal set; }

    /// <summary>Gets the minimum request size in bytes. It excludes the history record and chroot, and assumes open ACLs.</summary>
    public long MinimumRequestSize => Steps.Sum(static step => (long)BytesPerOperation + Encoding.UTF8.GetByteCount(step.Path.Value) + step.Type switch
    {
        OpCode.Create => sizeof(int) + step.Data.Length + BytesPerAcl,
        OpCode.SetData => sizeof(int) + step.Data.Length,
        _ => 0,
    });

    /// <summary>The transaction's operations, without ACLs. The list is empty if the plan writes nothing.</summary>
    internal IReadOnlyList<TransactionStep> Steps { get; }

    /// <summary>The old znode contents that the plan restores. A re-created znode gets its former ACL.</summary>
    internal Dictionary<ZnodePath, ZnodeContent> Contents { get; init; } = [];

    /// <summary>The target revision of a rollback, or null for other plans. A rollback fails if a newer revision is added first.</summary>
    internal long? Revision { get; set; }

    /// <summary>The history message to use if the caller has none.</summary>
    internal string? DefaultMessage { get; set; }

    /// <summary>What the plan undoes, for the history.</summary>
    internal HistoryUndo? Undo { get; set; }

    /// <summary>A warning about the caller's input, or null.</summary>
    internal string? Warning { get; set; }

    /// <summary>The keys that the caller set, including those that already had their value.</summary>
    internal IEnumerable<string> Assigned { get; init; } = [];

    /// <summary>Whether the plan may newly give a key both a value and children.</summary>
    internal bool MayMixShapes { get; set; }

    /// <summary>Lets the plan give a key both a value and children. A commit otherwise refuses that, because most readers ignore one of the two.</summary>
    /// <returns>A plan with the same changes.</returns>
    public ConfigurationPlan AllowMixedShape()
    {
        var allowed = (ConfigurationPlan)MemberwiseClone();
        allowed.MayMixShapes = true;
        return allowed;
    }

    /// <summary>Extends the plan, so that a value that it sets replaces the key's children, and children replace their section's value.</summary>
    /// <returns>A plan that also removes those keys.</returns>
    /// <exception cref="InvalidOperationException">The plan is a rollback, a revert or an edit of a znode.</exception>
    public ConfigurationPlan ReplaceShape() => Contents.Count > 0
        ? throw new InvalidOperationException("Only a plan that sets or imports keys can replace their shape.")
        : Before.PlanWithout(this, KeyShapes.LeftoversOf(this));

    private static List<TransactionStep> StepsOf(
        StoredConfiguration before, Dictionary<ZnodePath, ReadOnlyMemory<byte>> desired, HashSet<ZnodePath> guarded)
    {
        ZnodePath[] deleted = [.. before.Znodes.Keys.Where(path => !desired.ContainsKey(path)).OrderDescending()];
        ZnodePath[] created = [.. desired.Keys.Where(path => !before.Znodes.ContainsKey(path)).Order()];

        // A transaction cannot check a znode's children. Rewrite the parent of each created or deleted znode instead: that increments the
        // parent's version, so a concurrent writer that relies on the old children fails its version check.
        HashSet<ZnodePath> parents = [.. deleted.Concat(created).Where(path => path != before.Root).Select(static path => path.Parent)];
        List<TransactionStep> steps = [];
        foreach ((ZnodePath path, Znode znode) in before.Znodes)
        {
            if (!desired.TryGetValue(path, out ReadOnlyMemory<byte> data))
                continue;
            if (parents.Contains(path) || !data.Span.SequenceEqual(znode.Data.Span))
                steps.Add(new(OpCode.SetData, path, data, znode.Stat.Version));
            else if (guarded.Contains(path))
                steps.Add(new(OpCode.Check, path, Version: znode.Stat.Version));
        }

        steps.AddRange(deleted.Select(path => new TransactionStep(OpCode.Delete, path, Version: before.Znodes[path].Stat.Version)));
        steps.AddRange(created.Select(path => new TransactionStep(OpCode.Create, path, desired[path])));
        return steps;
    }
}
