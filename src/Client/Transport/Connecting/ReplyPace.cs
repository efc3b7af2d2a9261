namespace Coordination.Client;

/// <summary>Measures how long one connection takes to answer, so that the client does not probe for every request on a slow link.</summary>
internal sealed class ReplyPace
{
    private const double Margin = 1.25;

    private TimeSpan? _waitingSince;
    private TimeSpan _previous;
    private (TimeSpan Wait, TimeSpan At) _last;

    /// <summary>How long a wait is ordinary. It takes two slow answers in a row to raise this, and one quick answer to lower it.</summary>
    public TimeSpan Usual => Durations.Min(_previous, _last.Wait) * Margin;

    public void Observe(bool isWaiting, TimeSpan now) => _waitingSince = isWaiting ? _waitingSince ?? now : null;

    public void Answered(TimeSpan now)
    {
        // The answers to requests that were in flight together arrive together, however slow the link is.
        if (_waitingSince is { } since && now - _last.At >= _last.Wait / 2)
        {
            _previous = _last.Wait;
            _last = (now - since, now);
        }

        _waitingSince = null;
    }
}
