namespace Coordination.Recipes;

/// <summary>Specifies the origin of a revision.</summary>
public enum ConfigurationRevisionKind
{
    /// <summary>A change that the history records.</summary>
    Change,

    /// <summary>Writes that the history does not record, such as those of other clients.</summary>
    Gap,

    /// <summary>The state before the oldest change in the history.</summary>
    Start,
}

/// <summary>Describes one state of a configuration that you can roll back to. It contains no values.</summary>
public sealed record ConfigurationRevision
{
    /// <summary>Gets the revision number. Revisions are numbered consecutively.</summary>
    public required long Number { get; init; }

    /// <summary>Gets the revision's origin. The other properties are set only for <see cref="ConfigurationRevisionKind.Change"/>.</summary>
    public required ConfigurationRevisionKind Kind { get; init; }

    /// <summary>Gets the time of the change, by the server's clock.</summary>
    public DateTimeOffset? Time { get; init; }

    /// <summary>Gets the zxid of the change.</summary>
    public long? Zxid { get; init; }

    /// <summary>Gets the author name that the writer supplied. The server does not verify it.</summary>
    public string? Author { get; init; }

    /// <summary>Gets the author's message.</summary>
    public string? Message { get; init; }

    /// <summary>Gets the first ten keys that changed.</summary>
    public IReadOnlyList<string> Keys { get; init; } = [];

    /// <summary>Gets the number of keys that changed.</summary>
    public int KeyCount { get; init; }

    /// <summary>What the change undid, if its writer recorded that.</summary>
    internal HistoryUndo? Undo { get; init; }
}
