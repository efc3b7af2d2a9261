using Coordination.Protocol;

namespace Coordination.Recipes.Inspection;

/// <summary>The state of one queue. It is not a snapshot, because consumers keep working during the read.</summary>
/// <param name="Failing">The items that have failed or crashed a consumer, with the most attempts first.</param>
/// <param name="Unchecked">The number of attempt records that were not read, because there are too many.</param>
internal sealed record QueueStatus(ZnodePath Path, IReadOnlyList<QueueItemStatus> Failing, int Unchecked)
{
    /// <summary>The names of all items, oldest first.</summary>
    public IReadOnlyList<string> Names { get; init; } = [];

    /// <summary>The names of the items that a consumer has locked.</summary>
    public IReadOnlyList<string> InWork { get; init; } = [];

    /// <summary>The handlers of the workers that have locked an item.</summary>
    public IReadOnlyList<string> Handlers { get; init; } = [];

    /// <summary>The items that running consumers leave, by the kind of queue that those expect.</summary>
    public IReadOnlyList<(QueueKind Expected, string[] Names)> OfOtherKind { get; init; } = [];

    /// <summary>When the oldest item was put, or null if that is not known.</summary>
    public DateTimeOffset? Oldest { get; init; }

    /// <summary>Why the queue could not be read, or null.</summary>
    public string? Problem { get; init; }
}

/// <summary>The state of one queue item.</summary>
/// <param name="Stat">The item's stat, which is all zeros if the client may not read the item.</param>
/// <param name="Lock">The path that the item's lock has, whether or not it exists.</param>
/// <param name="Consumer">The process that has locked the item, or null.</param>
internal sealed record QueueItemStatus(ZnodePath Path, ZnodeStat Stat, ZnodePath Lock, string? Consumer)
{
    /// <summary>The item's attempts, or null if no consumer has recorded any.</summary>
    public AttemptRecord? Record { get; init; }

    public DateTimeOffset? FirstAttempt { get; init; }

    /// <summary>The end of the delay after a crash, or null.</summary>
    public DateTimeOffset? DelayedUntil { get; init; }

    public DateTimeOffset? Created => Stat == default ? null : DateTimeOffset.FromUnixTimeMilliseconds(Stat.Ctime);

    public int Attempts => Record?.Attempts ?? 0;

    public bool IsParked => Record is { IsParked: true };

    /// <summary>A worker adds its handler to its identity, as in <c>host/42 (Converter)</c>.</summary>
    public string? Handler => Consumer?.Split(" (") is [_, [.. var name, ')']] ? name : null;

    /// <summary>Three attempts, as for other background work. Two crashes are enough, because the third attempt is delayed.</summary>
    /// <remarks>Several consumers fail on an item in a moment, so it must have failed for as long as one needs for three attempts.</remarks>
    public bool KeepsFailing => Record is { Crashes: >= 2 } or { IsParked: true } || (Attempts >= 3 && DateTimeOffset.UtcNow - FirstAttempt >= TimeSpan.FromSeconds(3));
}
