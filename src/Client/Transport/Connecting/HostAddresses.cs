using System.Net;

namespace Coordination.Client;

/// <summary>
/// Caches each host's last resolved addresses. Every connection attempt starts a new DNS lookup, and uses the cached addresses if the
/// lookup is slow or fails. A late result is cached for the next attempt. Thread-safe.
/// </summary>
internal sealed class HostAddresses(HostResolver resolver)
{
    // Limits the number of threads, because each DNS lookup blocks a thread while the name servers do not respond.
    private const int MaxLookupsPerHost = 3;

    private static readonly TimeSpan WaitWhenKnown = TimeSpan.FromMilliseconds(250);

    private readonly Lock _gate = new();
    private readonly Dictionary<string, Entry> _hosts = new(StringComparer.Ordinal);

    /// <summary>Returns the addresses from the latest successful lookup, or none if no lookup has succeeded yet.</summary>
    public IPAddress[] LastGood(string host)
    {
        lock (_gate)
            return _hosts.TryGetValue(host, out Entry? entry) ? entry.Addresses : [];
    }

    /// <summary>Returns how long to wait for a DNS lookup: a short time if the host has cached addresses, or else the full limit.</summary>
    public TimeSpan WaitFor(string host, TimeSpan limit) => limit > WaitWhenKnown && LastGood(host).Length > 0 ? WaitWhenKnown : limit;

    /// <summary>Starts a lookup.</summary>
    /// <param name="host">A name or an address.</param>
    /// <param name="done">
    /// Called at most once, on any thread, when <see cref="LastGood"/> has been updated or the lookup has failed. It receives the reason for
    /// a failure. It replaces an earlier callback for the same host, so the caller needs its own timeout.
    /// </param>
    public void Refresh(string host, Action<string?> done)
    {
        Entry? entry;
        long lookup;
        lock (_gate)
        {
            if (!_hosts.TryGetValue(host, out entry))
                _hosts.Add(host, entry = new());
            entry.Waiter = done;
            if (entry.Running == MaxLookupsPerHost)
                return;
            entry.Running++;
            lookup = ++entry.LatestStarted;
        }

        resolver.Resolve(host, (addresses, failure) => Complete(entry, lookup, addresses)?.Invoke(failure));
    }

    private Action<string?>? Complete(Entry entry, long lookup, IPAddress[] addresses)
    {
        lock (_gate)
        {
            entry.Running--;
            if (addresses.Length > 0 && lookup > entry.LatestAnswered)
                (entry.Addresses, entry.LatestAnswered) = (addresses, lookup);
            else if (lookup != entry.LatestStarted)
                return null;

            Action<string?>? waiter = entry.Waiter;
            entry.Waiter = null;
            return waiter;
        }
    }

    private sealed class Entry
    {
        public IPAddress[] Addresses { get; set; } = [];

        public Action<string?>? Waiter { get; set; }

        public int Running { get; set; }

        public long LatestStarted { get; set; }

        public long LatestAnswered { get; set; }
    }
}
