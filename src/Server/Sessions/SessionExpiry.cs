namespace Coordination.Server.Sessions;

/// <summary>
/// Groups session deadlines into buckets of one tick, like Apache's ExpiryQueue, so a session expires up to one tick after its timeout.
/// Renewing (touching) a session does no work if it stays in the same bucket.
/// </summary>
internal sealed class SessionExpiry(int tickMilliseconds)
{
    private readonly SortedList<long, Bucket> _buckets = [];

    /// <summary>The earliest deadline, or <see cref="long.MaxValue"/>.</summary>
    public long NextDeadline => _buckets.Count > 0 ? _buckets.GetKeyAtIndex(0) : long.MaxValue;

    /// <summary>Sets a session's deadline to now plus its negotiated timeout, rounded up to a tick.</summary>
    public void Touch(Session session, long now)
    {
        long deadline = DeadlineOf(now, session.NegotiatedMilliseconds);
        if (session.Bucket is { } bucket)
        {
            if (bucket.Deadline == deadline)
                return;
            Remove(session);
        }

        if (!_buckets.TryGetValue(deadline, out Bucket? target))
            _buckets.Add(deadline, target = new Bucket(deadline));
        target.Add(session);
    }

    public void Remove(Session session)
    {
        if (session.Bucket is not { } bucket)
            return;

        bucket.Remove(session);
        if (bucket.First is null)
            _buckets.Remove(bucket.Deadline);
    }

    /// <summary>Removes all deadlines, so that no session expires until it is touched again.</summary>
    public void Clear()
    {
        while (_buckets.Count > 0)
            Remove(_buckets.GetValueAtIndex(_buckets.Count - 1).First!);
    }

    /// <summary>Removes and returns the next expired session, ordered by deadline and then by when that deadline was set.</summary>
    public Session? TakeExpired(long now)
    {
        if (NextDeadline > now)
            return null;

        Session session = _buckets.GetValueAtIndex(0).First!;
        Remove(session);
        return session;
    }

    public long DeadlineOf(long now, int timeoutMilliseconds) => (((now + timeoutMilliseconds) / tickMilliseconds) + 1) * tickMilliseconds;

    /// <summary>The sessions that share a deadline, in a list whose links are stored in the sessions.</summary>
    internal sealed class Bucket(long deadline)
    {
        public long Deadline { get; } = deadline;

        public Session? First { get; private set; }

        private Session? Last { get; set; }

        public void Add(Session session)
        {
            session.Bucket = this;
            session.PreviousInBucket = Last;
            session.NextInBucket = null;
            if (Last is null)
                First = session;
            else
                Last.NextInBucket = session;
            Last = session;
        }

        public void Remove(Session session)
        {
            if (session.PreviousInBucket is { } before)
                before.NextInBucket = session.NextInBucket;
            else
                First = session.NextInBucket;
            if (session.NextInBucket is { } after)
                after.PreviousInBucket = session.PreviousInBucket;
            else
                Last = session.PreviousInBucket;
            session.Bucket = null;
            session.PreviousInBucket = null;
            session.NextInBucket = null;
        }
    }
}
