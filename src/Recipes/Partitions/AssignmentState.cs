namespace Coordination.Recipes;

/// <summary>Where the members of a group take the owners from.</summary>
internal enum AssignmentState
{
    /// <summary>No assignment is known: it has not been written yet, is empty, or cannot be read. Each member keeps what it runs.</summary>
    Missing,

    /// <summary>The znode has the assignment, and keeps it while the group exists.</summary>
    Stored,

    /// <summary>The znode was deleted, and the members follow its last content. A leave needs no write, and any other change does.</summary>
    Remembered,

    /// <summary>A member cannot use an assignment, so all use the rendezvous hash.</summary>
    Hashed,
}
