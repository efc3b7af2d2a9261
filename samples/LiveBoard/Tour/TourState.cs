namespace LiveBoard;

/// <summary>Everything the tour's page shows. Each server-sent event contains one complete state.</summary>
internal sealed record TourState(
    IReadOnlyList<InstanceCard> Instances,
    EnsembleView View,
    IReadOnlyList<ServerRow> Servers,
    bool CanStopLeader,
    double SessionSeconds,
    IReadOnlyList<TimelineEntry> Timeline);

/// <param name="Id">The name of the instance.</param>
/// <param name="Running">The instance's own report, or null from its crash until it has restarted.</param>
/// <param name="DownMilliseconds">The time since the crash, or null if the instance is running or restarting.</param>
internal sealed record InstanceCard(string Id, InstanceReport? Running, double? DownMilliseconds);

/// <param name="Address">The address of the instance's own page.</param>
/// <param name="Server">The ID of the server that the instance is connected to, or 0 if there is none.</param>
/// <param name="Board">What the instance's own page shows.</param>
internal sealed record InstanceReport(string Address, int Server, BoardState Board);

/// <summary>What the servers have stored. It includes a crashed instance until its session expires, and instances in other processes.</summary>
/// <param name="Queue">The holder of the lock, followed by the waiters in order.</param>
/// <param name="Elected">The elected instance, if there is one.</param>
/// <param name="Registered">The instances in the service directory.</param>
internal sealed record EnsembleView(IReadOnlyList<Claim> Queue, Claim? Elected, IReadOnlyList<string> Registered);

/// <summary>An instance's place in the lock's queue or in the election.</summary>
/// <param name="Id">The name of the instance.</param>
/// <param name="Token">The fencing token of a lock. It is text because a JavaScript number cannot hold every 64-bit integer.</param>
internal sealed record Claim(string Id, string? Token = null);
