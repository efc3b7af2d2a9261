namespace Coordination.Client;

/// <summary>
/// Records, until it is disposed, that a caller such as a lock holder depends on the session. <see cref="SessionDemand"/> says how
/// strongly.
/// </summary>
internal sealed class SessionHold : IDisposable
{
    private readonly SessionDemand _demand;
    private SessionLoop? _loop;

    public SessionHold(SessionLoop loop, SessionDemand demand)
    {
        (_loop, _demand) = (loop, demand);
        loop.ChangeHolds(demand, 1);
    }

    public void Dispose() => Interlocked.Exchange(ref _loop, null)?.ChangeHolds(_demand, -1);
}
