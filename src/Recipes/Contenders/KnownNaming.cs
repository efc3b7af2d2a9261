namespace Coordination.Recipes;

/// <summary>A name that some library gives the contenders of a recipe, and how to share the recipe with that library.</summary>
internal sealed record KnownNaming(string BaseName, string Advice, string Prefix = "")
{
    private const string Curator = "Set LockOptions.Naming to Curator.";
    private const string Kazoo = "Set LockOptions.Naming to Kazoo.";
    private const string Medallion = "Set LockOptions.Naming to Medallion.";

    public static readonly KnownNaming[] OfMutex =
    [
        new("lock-", Curator),
        new("__lock__", Kazoo),
        new("-", "No LockOptions.Naming matches the WriteLock of ZooKeeper and ZooKeeperNetEx. Replace that lock.", Prefix: "x-"),
    ];

    public static readonly KnownNaming[] OfReaderWriter =
    [
        new("__READ__", Curator),
        new("__WRIT__", Curator),
        new("__rlock__", Kazoo),
        new("__lock__", Kazoo),
        new("read-", Medallion),
        new("write-", Medallion),
    ];

    public static readonly KnownNaming[] OfElection =
    [
        new("latch-", "Set ElectionOptions.Layout to Latch in every participant."),
        new("lock-", "Set ElectionOptions.Layout to Selector in every participant."),
        new("__lock__", "No ElectionOptions.Layout matches kazoo's election. Use a lock with LockOptions.Naming set to Kazoo."),
    ];

    public bool Matches(string name) => name.StartsWith(Prefix, StringComparison.Ordinal) && ContenderName.TryGetSequence(name, BaseName, out _);
}
