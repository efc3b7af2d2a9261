namespace Coordination.Client;

/// <summary>How long the I/O thread may sleep when no timer is due.</summary>
internal static class SleepLimit
{
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(60);

    // The I/O thread's longest sleep while a caller depends on the session, for example to hold a lock. Sleep timers stop while the machine
    // is suspended but the session deadline does not, so a long sleep could notice a lost session late. The limit also applies while a
    // caller only waits for a lock (a reservation), because that caller can become the holder without a response that would wake the I/O
    // thread. Any other new holder gets a response first, and the limit applies from then on.
    private static readonly TimeSpan MaxWaitWhileHeld = TimeSpan.FromSeconds(1);

    public static TimeSpan Of(SessionDemand demand) => demand == SessionDemand.None ? MaxWait : MaxWaitWhileHeld;
}
