using Coordination.Testing;

namespace Coordination.Proof.Tests;

/// <summary>The workload size of each test. <c>COORDINATION_PROOF</c> selects the scale: see <see cref="TestScale"/>.</summary>
internal static class WorkloadSizes
{
    public const int ContendersPerWorker = 4;

    public const int Workers = 4;

    /// <summary>How long 16 contenders compete while workers and the server are killed.</summary>
    public static TimeSpan MutualExclusion => TimeSpan.FromSeconds(TestScale.Of(quick: 10, middle: 10, full: 60));

    /// <summary>
    /// How long a job that runs every second is tested while workers and servers fail. At least one fault of each kind occurs.
    /// </summary>
    public static TimeSpan ScheduledJobs => TimeSpan.FromSeconds(TestScale.Of(quick: 10, middle: 40, full: 300));

    /// <summary>The number of worker pauses. Every second pause is longer than the session timeout.</summary>
    public static int Pauses => TestScale.Of(quick: 4, middle: 8, full: 110);

    /// <summary>The minimum number of lock handle checks that must be observed after pauses longer than the session timeout.</summary>
    public static int ChecksAfterLongPauses => TestScale.Of(quick: 1, middle: 1, full: 50);

    /// <summary>The number of trials that drop a lock holder's traffic, for each server implementation.</summary>
    public static int BlackHoles => TestScale.Of(quick: 8, middle: 10, full: 200);

    /// <summary>The number of dropped-traffic trials that run concurrently.</summary>
    public static int BlackHolesAtOnce => TestScale.Of(quick: 8, middle: 10, full: 10);

    /// <summary>The number of lock holders on the partitioned server, for each server implementation and role.</summary>
    public static int CutOffHolders => TestScale.Of(quick: 4, middle: 8, full: 25);

    public static int SilentSockets => TestScale.Of(quick: 500, middle: 2_000, full: 10_000);

    public static int IdleSessions => TestScale.Of(quick: 500, middle: 2_000, full: 10_000);

    /// <summary>The number of connections that send one byte per second and never complete a handshake.</summary>
    public static int DrippingPeers => TestScale.Of(quick: 200, middle: 1_000, full: 5_000);

    /// <summary>The number of sessions that watch one znode, or that all reconnect at once.</summary>
    public static int StormSessions => TestScale.Of(quick: 500, middle: 2_000, full: 15_000);

    /// <summary>The number of changes to the znode that all sessions watch in the mass notification test.</summary>
    public static int Storms => TestScale.Of(quick: 3, middle: 5, full: 10);

    /// <summary>The number of connections for each kind of garbage: random bytes, invalid lengths and truncated frames.</summary>
    public static int GarbagePeers => TestScale.Of(quick: 100, middle: 500, full: 1_000);

    /// <summary>
    /// The number of waves of garbage and silent connections. The server's memory must not grow from one wave to the next.
    /// </summary>
    public static int GarbageWaves => TestScale.Of(quick: 1, middle: 2, full: 3);

    /// <summary>The timeout of the idle sessions in milliseconds. Each session pings three times per timeout period.</summary>
    public static int IdleSessionTimeout => TestScale.Of(quick: 4_000, middle: 12_000, full: 12_000);

    /// <summary>How many ping responses each idle session receives before the test ends the sessions.</summary>
    public static int IdlePings => TestScale.Of(quick: 3, middle: 3, full: 8);
}
