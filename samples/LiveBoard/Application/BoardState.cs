namespace LiveBoard;

/// <summary>Everything the page shows. Each server-sent event contains one complete state.</summary>
internal sealed record BoardState(
    string Instance,
    string Server,
    SessionPanel Session,
    LeadershipPanel Leadership,
    LockPanel Lock,
    string Motto,
    IReadOnlyList<InstanceRow> Instances,
    IReadOnlyList<ServerRow> Servers);

internal sealed record SessionPanel(string Id, string State, double TimeoutMilliseconds, double SafeForMilliseconds);

/// <param name="Leads">Whether this instance is elected.</param>
/// <param name="Counted">The counter that only the elected instance can increment.</param>
/// <param name="Participants">The candidates in order, starting with the elected instance.</param>
internal sealed record LeadershipPanel(bool Leads, int Counted, IReadOnlyList<QueueEntry> Participants);

/// <param name="State">The <see cref="LockState"/> of this instance.</param>
/// <param name="Queue">The holder, followed by the waiters in order.</param>
internal sealed record LockPanel(string State, IReadOnlyList<QueueEntry> Queue);

internal sealed record QueueEntry(string Id, bool IsSelf);

internal sealed record InstanceRow(string Id, string Address, DateTimeOffset Since, bool IsSelf);

/// <param name="State">The state of the server, such as Leading, Following or Stopped.</param>
/// <param name="Zxid">The ID of the last transaction that the server applied.</param>
/// <param name="Clients">The number of client connections.</param>
internal sealed record ServerRow(long Id, string Address, string State, string Zxid, int Clients);
